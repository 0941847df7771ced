/**
 * Wraps comments at 120 columns, because `dprint` does not. `pnpm fix` runs this on all sources.
 *
 * An overlong line is reflowed with the rest of its paragraph. Code, tables and trailing comments are left unchanged.
 */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { readSources } from "./checks/sources.ts"
import { type Module, parseAll } from "./checks/syntax.ts"

export const maxColumns = 120

/** The line numbers of comment lines that are too long. */
export const longLines = ({ comments, text }: Module): ReadonlyArray<number> => {
  const lines = text.split("\n")
  return comments.flatMap((comment) =>
    comment.text.split("\n").map((_, index) => comment.line + index)
      .filter((line) => (lines[line - 1]?.length ?? 0) > maxColumns)
  )
}

/** Captures the prefix and the content of a comment line. */
const line = /^(\s*(?:\/\/|\*) ?)(.*)$/

/** Whether a line starts a new paragraph, item, tag, table, heading or code block, or ends the comment. */
const startsBlock = (text: string): boolean => /^\s*(?:$|[-*] |\d+\. |@|\||#|```|\/$)/.test(text)

/** Splits a string into words. Inline code is one word. */
const wordsOf = (text: string): ReadonlyArray<string> => text.match(/(?:`[^`]*`|\S)+/g) ?? []

const fill = (words: ReadonlyArray<string>, first: string, others: string): ReadonlyArray<string> => {
  const lines: Array<string> = []
  let current = first
  let isEmpty = true
  for (const word of words) {
    if (!isEmpty && current.length + 1 + word.length > maxColumns) {
      lines.push(current)
      current = others
      isEmpty = true
    }
    current += isEmpty ? word : ` ${word}`
    isEmpty = false
  }
  return [...lines, current]
}

/** Reflows the paragraph from the line at `index` onward. */
const wrapAt = (lines: Array<string>, index: number): void => {
  const [, before = "", text = ""] = line.exec(lines[index] ?? "") ?? []
  const [start = ""] = /^\s*(?:- |\d+\. )?/.exec(text) ?? []
  if (before === "" || /^\s{4}|^\||^```/.test(text)) return
  const words = [...wordsOf(text.slice(start.length))]
  let end = index + 1
  for (; end < lines.length; end++) {
    const [, prefix, next = ""] = line.exec(lines[end] ?? "") ?? []
    const indentation = /^\s*/.exec(next)?.[0].length
    if (prefix !== before || startsBlock(next) || indentation !== start.length) break
    words.push(...wordsOf(next))
  }
  lines.splice(index, end - index, ...fill(words, before + start, before + " ".repeat(start.length)))
}

/** Returns the file's contents with its comments wrapped. */
export const wrap = (module: Module): string => {
  const lines = module.text.split("\n")
  for (const index of longLines(module).toReversed()) {
    const [, indentation, opening, text] = /^(\s*)(\/\*\*?) (.*) \*\/$/.exec(lines[index - 1] ?? "") ?? []
    if (opening === undefined) wrapAt(lines, index - 1)
    else {
      lines.splice(index - 1, 1, `${indentation}${opening}`, `${indentation} * ${text}`, `${indentation} */`)
      wrapAt(lines, index)
    }
  }
  return lines.join("\n")
}

if (import.meta.main) {
  const root = join(import.meta.dirname, "..")
  for (const module of parseAll(readSources(root)).values()) {
    const wrapped = wrap(module)
    if (wrapped !== module.text) writeFileSync(join(root, module.file), wrapped)
  }
}
