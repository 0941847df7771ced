/** The warnings and errors in the members' logs. */
import { globSync, readFileSync } from "node:fs"
import { basename, join } from "node:path"

export interface Warning {
  readonly member: string
  readonly message: string
}

/** Matches a line in logfmt, and captures its message. */
const pattern = /^timestamp=\S+ level=(?:warn|error|fatal) \S+ (?:message=)?("(?:[^"\\]|\\.)*"|\S*)/i

/** Follows the logs in a directory. Each call of the result returns the warnings since the previous call. */
export const follow = (logs: string): () => ReadonlyArray<Warning> => {
  const linesRead = new Map<string, number>()
  return () =>
    globSync("*.log", { cwd: logs }).flatMap((file) => {
      // The last line is empty, or still being written.
      const lines = readFileSync(join(logs, file), "utf8").split("\n").slice(0, -1)
      const messages = lines.slice(linesRead.get(file)).flatMap((line) => pattern.exec(line)?.[1] ?? [])
      linesRead.set(file, lines.length)
      return messages.map((message) => ({ member: basename(file, ".log"), message }))
    })
}
