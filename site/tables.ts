/** Keeps tables readable. On a phone, each row becomes a block whose cells are labelled with their columns. */
import type { MarkdownRenderer } from "vitepress"

export const labelCells = (markdown: MarkdownRenderer): void => {
  markdown.core.ruler.push("cellLabels", ({ tokens }) => {
    let labels: Array<string> = []
    let column = 0
    for (const [index, token] of tokens.entries()) {
      const content = tokens[index + 1]?.children ?? []
      if (token.type === "table_open") labels = []
      if (token.type === "tr_open") column = 0
      if (token.type === "th_open") labels.push(content.map((part) => part.content).join(""))
      if (token.type === "td_open") token.attrSet("data-label", labels[column++] ?? "")
    }
  })
}

export const tableStyle = `
@media (min-width: 640px) {
  /* A flag in a narrow cell would otherwise wrap after its dashes. */
  .vp-doc td:first-child code { display: inline-block; width: max-content; min-width: min-content; max-width: 16em }
}
@media (max-width: 639.9px) {
  .vp-doc table thead, .vp-doc table td:empty { display: none }
  .vp-doc table :is(tbody, tr, td) { display: block }
  .vp-doc table tr { padding: 8px 12px }
  .vp-doc table td { border: none; padding: 2px 0; overflow-wrap: anywhere; text-align: left !important }
  .vp-doc table td:first-child { font-weight: 600 }
  .vp-doc table td:not([data-label=""])::before {
    content: attr(data-label) ": ";
    color: var(--vp-c-text-2);
    font-weight: 400;
  }
}`
