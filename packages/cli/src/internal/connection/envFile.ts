/**
 * Parses a node's env file, which Docker, systemd, Node and shells also read.
 *
 * Docker and systemd treat every # in a line as part of the value, and a secret may contain one. Shells treat a # after
 * whitespace as the start of a comment. This module follows the shell rule and keeps every other #.
 */

/** Matches a line with an unquoted value. */
const unquoted = /^(\s*(?:export\s+)?[\w.-]+\s*=[ \t]*)([^\s"'`][^\r\n]*)$/gm

const quotes = ["'", "`", "\""]

/** Quotes each value that contains a #, because the dotenv parser would treat the rest as a comment. */
export const keepHashes = (text: string): string =>
  text.replaceAll(unquoted, (line: string, name: string, rest: string) => {
    const value = rest.replace(/\s+#.*$/, "").trimEnd()
    const isComment = rest.startsWith("#") && /\s$/.test(name)
    const quote = quotes.find((each) => !value.includes(each))
    return !value.includes("#") || isComment || quote === undefined ? line : `${name}${quote}${value}${quote}`
  })

/** Returns a warning if a comment follows a secret. Docker and systemd would read the comment as part of the secret. */
export const warningOf = (text: string): string | undefined => {
  const [, name] = /^\s*(?:export\s+)?(RAFT_TCP_\w*secret)\s*=[^\r\n]*\S[ \t]+#/im.exec(text) ?? []
  return name &&
    `the text after # in ${name} is read as a comment here, but Docker and systemd read it as part of the `
      + "secret: move the comment to its own line"
}

/** Matches an unquoted member list and the line after it. */
const memberList = /^[ \t]*(?:export\s+)?(RAFT_members)[ \t]*=[ \t]*(?![ \t"'`])([^\r\n]*)\r?\n([^\r\n]*)/gim

/** Returns an error message if parsers would drop settings: in UTF-16, or on a second line of `RAFT_MEMBERS`. */
export const errorOf = (text: string): string | undefined => {
  if (text.includes("\0")) return "it is not UTF-8 text. Save it as UTF-8"
  for (const [, name, value = "", next = ""] of text.matchAll(memberList)) {
    const isOpen = /(^|[,\\])$/.test(value.replace(/\s+#.*$/, "").trim())
    const isSetting = /^\s*(#|$|(export\s+)?(RAFT_\w+|[A-Z][A-Z_]+)\s*=)/.test(next)
    if (!isSetting && (isOpen || /^\s*,|^\s+[\w.-]+=\S+:\d+/.test(next))) {
      return `${name} continues on a second line, which would be ignored. Put the whole list on one line`
    }
  }
  return undefined
}
