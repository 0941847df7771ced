/** Links the API names in the guide's inline code to their entries in the reference. */
import { readFileSync } from "node:fs"
import type { MarkdownRenderer } from "vitepress"

export const linkApiNames = (markdown: MarkdownRenderer): void => {
  const names: Readonly<Record<string, string>> = JSON.parse(
    readFileSync(new URL("../docs/api/names.json", import.meta.url), "utf8")
  )
  const links = new Map(Object.entries(names))
  markdown.core.ruler.push("apiNames", ({ env, Token, tokens }) => {
    if (!`${env.relativePath}`.startsWith("guide/")) return
    for (const [index, block] of tokens.entries()) {
      if (block.children === null || tokens[index - 1]?.type === "heading_open") continue
      let isInLink = false
      block.children = block.children.flatMap((token) => {
        if (token.tag === "a") isInLink = token.nesting === 1
        // A call links to its function.
        const link = token.type === "code_inline" && !isInLink && links.get(token.content.replace(/\(.*\)$/s, ""))
        if (!link) return [token]
        const open = new Token("link_open", "a", 1)
        open.attrSet("href", link)
        return [open, token, new Token("link_close", "a", -1)]
      })
    }
  })
}
