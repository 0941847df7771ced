/** The key list and its editor dialog. */
import { Editor } from "./Editor.ts"
import * as Format from "./Format.ts"
import { button, html, write } from "./Html.ts"
import { type KeyPage, maxListed } from "./KeyPage.ts"
import * as Store from "./Store.ts"

/** The minimum refresh interval. It grows if requests are slow. */
const refreshMillis = 2000

const intervalFactor = 20

export class Keys {
  readonly #prefix = html("input", {
    type: "search",
    placeholder: "Filter by prefix …",
    "aria-label": "Filter by prefix"
  })
  readonly #rows = html("ul", { class: "rows" })
  readonly #count = html("span", { class: "dim", role: "status" }, " ")
  readonly #first = button("First", () => this.#goTo(""))
  readonly #next = button("Next", () => this.#goTo(this.#listed.entries.at(-1)?.key ?? ""))
  readonly #editor = new Editor(() => void this.#refresh())
  #listed: KeyPage = { entries: [], hasMore: false, total: 0 }
  #after = ""
  #requestId = 0
  #drawn = ""

  constructor(into: HTMLElement) {
    const add = button("New key", () => this.#editor.create(), { class: "main" })
    this.#prefix.addEventListener("input", () => this.#goTo(""))
    into.append(
      html("div", { class: "toolbar" }, this.#prefix, add),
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
    const startedAt = performance.now()
    if (!document.hidden) await this.#refresh()
    const took = performance.now() - startedAt
    setTimeout(() => void this.#keepFresh(), Math.max(refreshMillis, intervalFactor * took))
  }

  async #refresh(): Promise<void> {
    const requestId = ++this.#requestId
    const outcome = await Store.list(this.#prefix.value, this.#after)
    // Ignores the response to a superseded request.
    if (requestId !== this.#requestId) return
    if ("problem" in outcome) return write(this.#count, "The keys are currently unavailable.")
    this.#listed = outcome.value
    this.#draw()
  }

  #draw(): void {
    const { entries, hasMore, total } = this.#listed
    this.#first.disabled = this.#after === ""
    this.#next.disabled = !hasMore
    write(this.#count, `${Format.counted(total, "key")} in the store`)
    const drawn = JSON.stringify(entries)
    if (drawn === this.#drawn) return
    this.#drawn = drawn
    const focused = this.#rows.querySelector(":focus")?.getAttribute("data-key") ?? undefined
    this.#rows.replaceChildren(...entries.map((entry) => this.#row(entry)), ...this.#blanks(entries.length))
    if (focused !== undefined) this.#rows.querySelector<HTMLElement>(`[data-key="${CSS.escape(focused)}"]`)?.focus()
  }

  #row({ key, length, start }: KeyPage["entries"][number]): HTMLLIElement {
    const rest = length > start.length ? ` … (${Format.counted(length, "character")})` : ""
    const row = button("", () => void this.#editor.open(key), { "data-key": key })
    row.append(html("span", { class: "key" }, key), html("span", { class: "value" }, `${start}${rest}`))
    return html("li", {}, row)
  }

  /** Empty rows keep the list's height constant. */
  #blanks(count: number): ReadonlyArray<HTMLLIElement> {
    const first = html("li", { class: "blank" }, count === 0 ? "No keys yet." : "")
    const others = Array.from({ length: Math.max(0, maxListed - count - 1) }, () => html("li", { class: "blank" }))
    return count === maxListed ? [] : [first, ...others]
  }
}
