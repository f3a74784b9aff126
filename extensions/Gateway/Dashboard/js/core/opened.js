// A dialog that the address holds: Back closes it, and Reload or a link opens it again.

/** @typedef {{ close: () => void, refresh?: () => void }} Dialog */

export class OpenedDialog {
  /** @type {{ place: string, dialog?: Dialog } | null} */
  #shown = null;

  /**
   * Opens and closes what an address says.
   * @param {string} place identifies what the dialog shows; empty for none
   * @param {(closed: () => void) => Dialog} open
   * @param {() => void} leave takes it out of the address
   */
  follow(place, open, leave) {
    if (place === (this.#shown?.place ?? '')) {
      return;
    }

    this.close();
    if (place !== '') {
      /** @type {{ place: string, dialog?: Dialog }} */
      const shown = { place };
      this.#shown = shown;
      shown.dialog = open(() => {
        // The user closed it. `history.back()` is asynchronous, so it would undo the user's next navigation.
        if (this.#shown === shown) {
          this.#shown = null;
          leave();
        }
      });
    }
  }

  /** What is around the dialog has changed. */
  refresh() {
    this.#shown?.dialog?.refresh?.();
  }

  close() {
    const dialog = this.#shown?.dialog;
    this.#shown = null;
    dialog?.close();
  }
}
