/** Identifies the code on which a figure of `docs/evidence.md` was measured. */
import { spawnSync } from "node:child_process"

/** A commit's time in UTC and its hash, with `+` if the code had further changes: `2026-12-17T07:24 ff5ef4b0+`. */
export type MeasuredCommit = string

/** Figures, with the commits of the runs that contributed to them. */
export interface Measured {
  readonly commits: ReadonlyArray<MeasuredCommit>
}

/** Returns the output, or undefined if git fails. */
export const git = (root: string, ...args: ReadonlyArray<string>): string | undefined => {
  const { status, stdout } = spawnSync("git", args, { cwd: root, encoding: "utf8", env: { ...process.env, TZ: "UTC" } })
  return status === 0 ? stdout.trim() : undefined
}

export const of = (root: string, revision: string): MeasuredCommit => {
  const commit = git(root, "log", "-1", "--abbrev=8", "--date=format-local:%Y-%m-%dT%H:%M", "--format=%cd %h", revision)
  if (commit === undefined) throw new Error(`${root} has no commit ${revision}`)
  return commit
}

/** The checkout's last commit on `main`. A branch's own commits count as changes, because a rebase replaces them. */
export const current = (root: string = import.meta.dirname): MeasuredCommit => {
  const base = git(root, "merge-base", "HEAD", "main") ?? "HEAD"
  return of(root, base) + (git(root, "diff", "--name-only", base, "--", ":/", ":/!docs") === "" ? "" : "+")
}

export const parse = (commit: MeasuredCommit) => {
  const [, day, hash, changes] = /^(\d{4}-\d\d-\d\d)T\d\d:\d\d ([\da-f]{8,})(\+?)$/.exec(commit) ?? []
  if (hash === undefined) throw new Error(`expected a time and a commit hash, but found ${commit}`)
  return { day, hash, changes }
}

/** Formats one commit, or the oldest and the newest of several. */
export const range = (commits: ReadonlyArray<MeasuredCommit>): string => {
  const sorted = commits.toSorted().map(parse).map(({ changes, day, hash }) => `\`${hash}${changes}\` (${day})`)
  return [...new Set([sorted[0], sorted.at(-1)])].join(" to ")
}
