/**
 * Reads the file with the settings of nodes, which Docker, systemd, Node and shells read as well.
 *
 * To Docker and systemd each # in a line belongs to the value, and a secret may have one. Shells take a # behind a
 * blank for the beginning of a comment. So does this, and keeps every other #.
 */

/** A line whose value has no quotes. */
const plain = /^(\s*(?:export\s+)?[\w.-]+\s*=[ \t]*)([^\s"'`][^\r\n]*)$/gm

const quotes = ["'", "`", "\""]

/** Puts quotes around each value with a #, because a .env file has only comments there. */
export const keepHashes = (text: string): string =>
  text.replaceAll(plain, (line: string, name: string, rest: string) => {
    const value = rest.replace(/\s+#.*$/, "").trimEnd()
    const isComment = rest.startsWith("#") && /\s$/.test(name)
    const quote = quotes.find((each) => !value.includes(each))
    return !value.includes("#") || isComment || quote === undefined ? line : `${name}${quote}${value}${quote}`
  })

/** Names a secret that is followed by a comment here, and is longer where Docker or systemd has read the file. */
export const doubtOf = (text: string): string | undefined => {
  const [, name] = /^\s*(?:export\s+)?(RAFT_TCP_\w*secret)\s*=[^\r\n]*\S[ \t]+#/im.exec(text) ?? []
  return name &&
    `what follows the # behind ${name} is taken for a comment here. To Docker and systemd it belongs to the `
      + "secret: give the comment a line of its own"
}
