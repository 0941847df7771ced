/**
 * The dialog for viewing, editing or deleting a key. Its writes are conditional, so it never overwrites a value that
 * the user has not seen.
 */
import { button, html, write } from "./Html.ts"
import * as LineEndings from "./LineEndings.ts"
import * as Store from "./Store.ts"

export interface Listeners {
  readonly onChange: () => void
  /** Receives the failure of a change whose dialog was closed before the response arrived. */
  readonly onLateProblem: (problem: string) => void
}

/** What the dialog edits. Each opening of the dialog has its own draft, which identifies its responses. */
interface Draft {
  /** The key, which the input field may display differently; undefined for a new key. */
  readonly key: string | undefined
  /** Undefined until the value has been read. */
  readonly seen: Store.Seen | undefined
}

export class Editor {
  readonly #key = html("input", { id: "edited-key", required: "", autocomplete: "off", spellcheck: "false" })
  readonly #value = html("textarea", { id: "edited-value", rows: "8", spellcheck: "false" })
  readonly #valueLabel = html("label", { for: "edited-value" }, "Value")
  readonly #progress = html("p", { class: "dim", role: "status" })
  readonly #problem = html("p", { class: "problem", role: "alert" })
  readonly #delete = button("Delete", () => void this.#change(null), { class: "danger" })
  readonly #save = html("button", { type: "submit", class: "main" }, "Save")
  readonly #title = html("h2", { id: "editor-title" })
  readonly #listeners: Listeners
  #draft: Draft = { key: undefined, seen: undefined }
  readonly element: HTMLDialogElement

  constructor(listeners: Listeners) {
    this.#listeners = listeners
    const cancel = button("Cancel", () => this.element.close())
    const form = html(
      "form",
      {},
      this.#title,
      html("label", { for: "edited-key" }, "Key"),
      this.#key,
      this.#valueLabel,
      this.#value,
      html("div", { class: "outcome" }, this.#progress, this.#problem),
      html("div", { class: "toolbar" }, this.#delete, html("span", { class: "buttons" }, cancel, this.#save))
    )
    form.addEventListener("submit", (event) => {
      event.preventDefault()
      void this.#change(LineEndings.restore(this.#draft.seen?.value ?? "", this.#value.value))
    })
    this.element = html("dialog", { "aria-labelledby": "editor-title" }, form)
  }

  /** Opens the dialog for a new key. */
  create(): void {
    this.#show({ key: undefined, seen: { value: "", tag: undefined } })
    this.#key.focus()
  }

  /** Opens the dialog, and reads the key's current value. */
  async open(key: string): Promise<void> {
    const draft = { key, seen: undefined }
    this.#show(draft)
    this.#setStatus({ progress: "Reading …" })
    const outcome = await Store.get(key)
    if (!this.#isShown(draft)) return
    if ("problem" in outcome) return this.#setStatus({ problem: `The value could not be read. ${outcome.problem}` })
    this.#show({ key, seen: outcome.value })
    this.#value.focus()
  }

  #isShown(draft: Draft): boolean {
    return this.element.open && this.#draft === draft
  }

  #show(draft: Draft): void {
    const { key, seen } = this.#draft = draft
    this.#title.textContent = key === undefined ? "New key" : "Edit key"
    // The input field would drop line breaks.
    this.#key.value = key?.replaceAll(/\r\n|\r|\n/g, "↵") ?? ""
    this.#value.value = seen?.value ?? ""
    this.#value.hidden = this.#valueLabel.hidden = seen === undefined
    this.#delete.hidden = key === undefined
    this.#setStatus({})
    this.element.showModal()
  }

  /** Shows a request in progress, or the problem of the last request. The form is locked during a request. */
  #setStatus({ problem = "", progress = "" }: { readonly problem?: string; readonly progress?: string }): void {
    write(this.#progress, progress)
    write(this.#problem, problem)
    const isLocked = progress !== "" || this.#draft.seen === undefined
    this.#save.disabled = this.#delete.disabled = this.#value.readOnly = isLocked
    this.#key.readOnly = isLocked || this.#draft.key !== undefined
  }

  async #change(value: string | null): Promise<void> {
    const draft = this.#draft
    const key = draft.key ?? this.#key.value
    if (key === "" || draft.seen === undefined) return
    this.#setStatus({ progress: `${value === null ? "Deleting" : "Saving"} … Cancel only closes this dialog.` })
    const outcome = await Store.change(key, value, draft.seen.tag)
    if ("value" in outcome) {
      if (this.#isShown(draft)) this.element.close()
      this.#listeners.onChange()
    } else if (this.#isShown(draft)) this.#setStatus(outcome)
    else this.#listeners.onLateProblem(`${key}: ${outcome.problem}`)
  }
}
