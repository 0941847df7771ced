/** DOM helpers. Strings are always inserted as text, never as HTML. */
type Attributes = Readonly<Record<string, string | number | undefined>>
type Child = Node | string

const fill = <E extends Element>(element: E, attributes: Attributes, children: ReadonlyArray<Child>): E => {
  for (const [name, value] of Object.entries(attributes)) {
    if (value !== undefined) element.setAttribute(name, String(value))
  }
  element.append(...children)
  return element
}

export const html = <Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  attributes: Attributes = {},
  ...children: ReadonlyArray<Child>
): HTMLElementTagNameMap[Tag] => fill(document.createElement(tag), attributes, children)

export const svg = <Tag extends keyof SVGElementTagNameMap>(
  tag: Tag,
  attributes: Attributes = {},
  ...children: ReadonlyArray<Child>
): SVGElementTagNameMap[Tag] => fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children)

/** Creates a button with a click handler. Its `data-key` for `keepingFocus` defaults to the label. */
export const button = (label: string, onClick: () => void, attributes: Attributes = {}): HTMLButtonElement => {
  const element = html("button", { type: "button", "data-key": label, ...attributes }, label)
  element.addEventListener("click", onClick)
  return element
}

/**
 * Runs `render`, which replaces the children of `container`. If one had the focus, its successor with the same
 * `data-key` gets the focus, or else the first child with a key.
 */
export const keepingFocus = (container: Element, render: () => void): void => {
  const key = container.querySelector(":focus")?.getAttribute("data-key")
  render()
  if (key === undefined) return
  const keyed = [...container.querySelectorAll<HTMLElement | SVGElement>("[data-key]")]
  const successor = keyed.find((element) => element.dataset["key"] === key) ?? keyed[0]
  successor?.focus({ preventScroll: true })
}

/** Returns the element with this ID, which must exist. */
export const byId = <E extends Element>(id: string, kind: new () => E): E => {
  const found = document.getElementById(id)
  if (!(found instanceof kind)) throw new Error(`the page has no ${kind.name} with the id ${id}`)
  return found
}
