/**
 * The dialog for viewing, editing or deleting a key. Its writes are conditional, so it never overwrites a value that
 * the user has not seen.
 */
import { button, html, write } from "./Html.ts"
import * as LineEndings from "./LineEndings.ts"
import * as Store from "./Store.ts"

export class Editor {
  readonly #key = html("input", { id: "edited-key", required: "", autocomplete: "off", spellcheck: "false" })
  readonly #value = html("textarea", { id: "edited-value", rows: "8", spellcheck: "false" })
  readonly #problem = html("p", { class: "problem", role: "alert" })
  readonly #delete = button("Delete", () => void this.#change(null), { class: "danger" })
  readonly #save = html("button", { type: "submit", class: "main" }, "Save")
  readonly #title = html("h2", { id: "editor-title" })
  readonly #onChange: () => void
  /** The key being edited, which the input field may display differently; undefined for a new key. */
  #opened: string | undefined
  #seen: Store.Seen = { value: "", tag: undefined }
  readonly element: HTMLDialogElement

  constructor(onChange: () => void) {
    this.#onChange = onChange
    const cancel = button("Cancel", () => this.element.close())
    const form = html(
      "form",
      {},
      this.#title,
      html("label", { for: "edited-key" }, "Key"),
      this.#key,
      html("label", { for: "edited-value" }, "Value"),
      this.#value,
      this.#problem,
      html("div", { class: "toolbar" }, this.#delete, html("span", { class: "buttons" }, cancel, this.#save))
    )
    form.addEventListener("submit", (event) => {
      event.preventDefault()
      void this.#change(LineEndings.restore(this.#seen.value, this.#value.value))
    })
    this.element = html("dialog", { "aria-labelledby": "editor-title" }, form)
  }

  /** Opens the dialog for a new key. */
  create(): void {
    this.#show("New key", undefined, { value: "", tag: undefined })
    this.#key.focus()
  }

  /** Opens the dialog with the key's current value. */
  async open(key: string): Promise<void> {
    const seen = await Store.get(key)
    if ("value" in seen) this.#show("Edit key", key, seen.value)
    else {
      this.#show("Edit key", key, { value: "", tag: "" })
      this.#showError(seen.problem)
      this.#save.disabled = this.#delete.disabled = true
    }
    this.#value.focus()
  }

  #show(title: string, key: string | undefined, seen: Store.Seen): void {
    this.#title.textContent = title
    this.#opened = key
    this.#seen = seen
    // The input field would drop line breaks.
    this.#key.value = key?.replaceAll(/\r\n|\r|\n/g, "↵") ?? ""
    this.#key.readOnly = key !== undefined
    this.#value.value = seen.value
    this.#delete.hidden = key === undefined
    this.#save.disabled = this.#delete.disabled = false
    this.#showError("")
    this.element.showModal()
  }

  #showError(problem: string): void {
    write(this.#problem, problem)
  }

  async #change(value: string | null): Promise<void> {
    const key = this.#opened ?? this.#key.value
    if (key === "") return
    this.#save.disabled = this.#delete.disabled = true
    const outcome = await Store.change(key, value, this.#seen.tag)
    this.#save.disabled = this.#delete.disabled = false
    if ("problem" in outcome) return this.#showError(outcome.problem)
    this.element.close()
    this.#onChange()
  }
}
