/** Reads a step's script from a GitHub workflow, so that a test can run it unchanged. */

/** Returns the `run: |` block of the step with this name, without its indentation. */
export function scriptOf(workflow: string, stepName: string): string {
  const step = workflow.split(/^ {6}- /m).find((text) => text.startsWith(`name: ${stepName}\n`));
  const script = /^ {8}run: \|\n((?: {10}.*\n|\n)+)/m.exec(step ?? '')?.[1];
  if (script === undefined) throw new Error(`the workflow has no step "${stepName}" with a script`);
  return script.replaceAll(/^ {10}/gm, '');
}
