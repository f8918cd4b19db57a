/** Runs the "Show password" buttons. Each has its fields' names in `data-reveals`, and its other label in `data-hide`. */

export function runShowPassword(): void {
  for (const button of document.querySelectorAll<HTMLButtonElement>('[data-reveals]')) {
    const { form, dataset, textContent: showLabel } = button;
    const names = dataset['reveals']?.split(' ') ?? [];
    const inputs = [...(form?.querySelectorAll('input') ?? [])].filter(({ name }) => names.includes(name));
    const reveal = (isRevealed: boolean) => {
      button.textContent = isRevealed ? (dataset['hide'] ?? '') : showLabel;
      for (const input of inputs) input.type = isRevealed ? 'text' : 'password';
    };
    button.addEventListener('click', () => reveal(inputs[0]?.type === 'password'));
    // Browsers keep submitted text for autocompletion, and offer to save only a field of the type `password`.
    for (const event of ['submit', 'reset']) form?.addEventListener(event, () => reveal(false));
  }
}
