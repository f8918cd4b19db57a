/** Parameter and result types of the client library. */
export {};
