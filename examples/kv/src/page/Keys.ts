/** The key list and its editor dialog. */
import { Editor } from "./Editor.ts"
import * as Format from "./Format.ts"
import { button, html, write } from "./Html.ts"
import { type KeyPage, maxListed } from "./KeyPage.ts"
import * as Store from "./Store.ts"

/** The time from the end of one refresh to the start of the next. */
const refreshMillis = 2000

const stalenessOf = ({ staleNode }: KeyPage): string =>
  staleNode === null
    ? ""
    : `Stale: ${staleNode} could not confirm this list with a quorum, so recent changes may be missing.`

export class Keys {
  readonly #prefix = html("input", {
    type: "search",
    placeholder: "Filter by prefix …",
    "aria-label": "Filter by prefix"
  })
  readonly #rows = html("ul", { class: "rows" })
  readonly #count = html("span", { class: "dim", role: "status" }, " ")
  readonly #first = button("First", () => this.#goTo(""))
  readonly #next = button("Next", () => this.#goTo(this.#listed?.page.entries.at(-1)?.key ?? ""))
  /** Why the list may be out of date. */
  readonly #notice = html("p", { class: "notice", role: "status" })
  /** The failure of a change whose dialog was already closed. */
  readonly #lateProblem = html("p", { class: "problem", role: "alert" })
  readonly #editor = new Editor({
    onChange: () => void this.#refresh(),
    onLateProblem: (problem) => write(this.#lateProblem, problem)
  })
  /** The page on display, with the filter and the time of its request. Undefined until the first response. */
  #listed: { readonly page: KeyPage; readonly prefix: string; readonly at: number } | undefined
  #after = ""
  #requestId = 0
  #drawn = ""

  constructor(into: HTMLElement) {
    const add = button("New key", () => this.#editor.create(), { class: "main" })
    this.#prefix.addEventListener("input", () => this.#goTo(""))
    // A late problem stays until the user has used the list again.
    for (const element of [add, this.#rows]) element.addEventListener("click", () => write(this.#lateProblem, ""))
    into.append(
      html("div", { class: "toolbar" }, this.#prefix, add),
      this.#notice,
      this.#lateProblem,
      this.#rows,
      html("div", { class: "toolbar" }, this.#count, html("span", { class: "buttons" }, this.#first, this.#next)),
      this.#editor.element
    )
  }

  /** Draws the list and starts refreshing it. */
  start(): void {
    this.#draw()
    void this.#keepFresh()
  }

  #goTo(after: string): void {
    this.#after = after
    void this.#refresh()
  }

  async #keepFresh(): Promise<void> {
    if (!document.hidden) await this.#refresh()
    setTimeout(() => void this.#keepFresh(), refreshMillis)
  }

  async #refresh(): Promise<void> {
    const requestId = ++this.#requestId
    const prefix = this.#prefix.value
    const outcome = await Store.list(prefix, this.#after)
    // Ignores the response to a superseded request.
    if (requestId !== this.#requestId) return
    if ("problem" in outcome) {
      const age = this.#listed === undefined ? "" : ` Stale: this list is from ${Format.time(this.#listed.at)}.`
      return write(this.#notice, `The keys could not be read. ${outcome.problem}${age}`)
    }
    this.#listed = { page: outcome.value, prefix, at: Date.now() }
    write(this.#notice, stalenessOf(outcome.value))
    this.#draw()
  }

  #draw(): void {
    const { entries = [], hasMore = false, total } = this.#listed?.page ?? {}
    this.#first.disabled = this.#after === ""
    this.#next.disabled = !hasMore
    if (total !== undefined) write(this.#count, `${Format.counted(total, "key")} in the store`)
    const drawn = JSON.stringify([entries, this.#emptyText])
    if (drawn === this.#drawn) return
    this.#drawn = drawn
    const focused = this.#rows.querySelector(":focus")?.getAttribute("data-key") ?? undefined
    this.#rows.replaceChildren(...entries.map((entry) => this.#row(entry)), ...this.#blanks(entries.length))
    if (focused !== undefined) this.#rows.querySelector<HTMLElement>(`[data-key="${CSS.escape(focused)}"]`)?.focus()
  }

  /** Why the list has no rows. */
  get #emptyText(): string {
    if (this.#listed === undefined || this.#listed.page.entries.length > 0) return ""
    const { page, prefix } = this.#listed
    if (page.total === 0) return page.staleNode === null ? "No keys yet." : `${page.staleNode} has applied no keys.`
    return this.#after === "" && prefix !== "" ? "No key starts with this prefix." : "No more keys."
  }

  #row({ fullBytes, key, start }: KeyPage["entries"][number]): HTMLLIElement {
    const rest = fullBytes === null ? "" : ` … (${Format.counted(fullBytes, "byte")})`
    const row = button("", () => void this.#editor.open(key), { "data-key": key })
    row.append(html("span", { class: "key" }, key), html("span", { class: "value" }, `${start}${rest}`))
    return html("li", {}, row)
  }

  /** Empty rows keep the list's height constant. */
  #blanks(count: number): ReadonlyArray<HTMLLIElement> {
    const first = html("li", { class: "blank" }, this.#emptyText)
    const others = Array.from({ length: Math.max(0, maxListed - count - 1) }, () => html("li", { class: "blank" }))
    return count === maxListed ? [] : [first, ...others]
  }
}
