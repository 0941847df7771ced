/** DOM helpers. Strings are always inserted as text, never as HTML. */
type Attributes = Readonly<Record<string, string>>

export const html = <Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  attributes: Attributes = {},
  ...children: ReadonlyArray<Node | string>
): HTMLElementTagNameMap[Tag] => {
  const element = document.createElement(tag)
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value)
  element.append(...children)
  return element
}

export const button = (
  label: string,
  onClick: (event: MouseEvent) => void,
  attributes: Attributes = {}
): HTMLButtonElement => {
  const element = html("button", { type: "button", ...attributes }, label)
  element.addEventListener("click", onClick)
  return element
}

/** Returns the element with this ID. */
export const byId = <E extends Element>(id: string, kind: new () => E): E => {
  const found = document.getElementById(id)
  if (!(found instanceof kind)) throw new Error(`the page has no ${kind.name} with the id ${id}`)
  return found
}

/** Sets the text only if it changed, so that screen readers do not repeat it. */
export const write = (element: Element, text: string): void => {
  if (element.textContent !== text) element.textContent = text
}

const svgNamespace = "http://www.w3.org/2000/svg"

/** An SVG chart with one path per class name, scaled to its CSS size. */
export const chart = (...names: ReadonlyArray<string>) => {
  const element = document.createElementNS(svgNamespace, "svg")
  for (const [name, value] of Object.entries({
    viewBox: "0 0 1000 100",
    preserveAspectRatio: "none",
    "aria-hidden": "true"
  })) {
    element.setAttribute(name, value)
  }
  const paths = names.map((name) => {
    const path = document.createElementNS(svgNamespace, "path")
    path.setAttribute("class", name)
    element.append(path)
    return path
  })
  return {
    element,
    draw: (...outlines: ReadonlyArray<string>) => paths.forEach((path, i) => path.setAttribute("d", outlines[i] ?? ""))
  }
}
