/** Reads JSDoc comments as Markdown. */
import ts from "typescript"

/** Escapes what Vue would read as a tag. The odd parts of the split are code. */
const escapeTags = (markdown: string): string =>
  markdown.split(/(```[^]*?```|`[^`]*`)/).map((part, index) => index % 2 === 0 ? part.replaceAll("<", "&lt;") : part)
    .join("")

/** The Markdown of a JSDoc comment, without delimiters and bookkeeping tags. */
const markdownOf = (jsdoc = ""): string =>
  escapeTags(
    jsdoc.slice(3, -2).replace(/^ *\* ?/gm, "").replace(/^ ?@(since|category).*/gm, "")
      .replace(/^@stability (\w+)/gm, "**Stability:** $1").trim()
  )

/** The description of a declaration. That of a file is its header. */
export const descriptionOf = (node: ts.Node): string =>
  markdownOf(
    ts.isSourceFile(node)
      ? /^\/\*\*[^]*?\*\//.exec(node.text)?.[0]
      : ts.getJSDocCommentsAndTags(node).find(ts.isJSDoc)?.getText()
  )

/** The text of the first tag with this name, if any of the declarations has one. */
export const tagOf = (nodes: ReadonlyArray<ts.Node>, name: string): string | undefined => {
  const tag = nodes.flatMap((node) => ts.getJSDocTags(node)).find(({ tagName }) => tagName.text === name)
  return tag && (ts.getTextOfJSDocComment(tag.comment) ?? "")
}
