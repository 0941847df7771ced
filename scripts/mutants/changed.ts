/** Finds the changed source lines with `git diff`. */
import { execFileSync } from "node:child_process"

/** Whether the change touches any of the lines from `first` to `last`. */
export type Touches = (first: number, last: number) => boolean

const sources = ["packages/*/src/*.ts", "packages/*/src/**/*.ts"]

/** Parses the output of `git diff -U0` into the added lines of each file. */
export const readDiff = (diff: string): ReadonlyMap<string, Touches> => {
  const spans = new Map<string, Array<readonly [first: number, last: number]>>()
  let file = ""
  for (const line of diff.split("\n")) {
    if (line.startsWith("+++ ")) file = line.replace(/^\+\+\+ (b\/)?/, "")
    const [, first, count = "1"] = /^@@ -\S+ \+(\d+)(?:,(\d+))? @@/.exec(line) ?? []
    if (first === undefined || Number(count) === 0) continue
    spans.set(file, [...(spans.get(file) ?? []), [Number(first), Number(first) + Number(count) - 1]])
  }
  return new Map(
    [...spans].map(([name, touched]) => [
      name,
      (first, last) => touched.some(([from, to]) => from <= last && first <= to)
    ])
  )
}

/** The lines changed since `base`, by file. The default base is the merge base with `main`. */
export const changedLines = (root: string, base?: string): ReadonlyMap<string, Touches> => {
  const git = (...args: ReadonlyArray<string>) =>
    execFileSync("git", args, { cwd: root, encoding: "utf8", maxBuffer: 1 << 28 }).trim()
  const from = base ?? git("merge-base", "main", "HEAD")
  const changed = readDiff(git("diff", "-U0", "--no-color", "--no-ext-diff", "--diff-filter=d", from, "--", ...sources))
  const added = git("ls-files", "--others", "--exclude-standard", "--", ...sources).split("\n")
  return new Map([...changed, ...added.filter((file) => file !== "").map((file) => [file, () => true] as const)])
}
