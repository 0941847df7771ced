/** The rules for the version of a release, and the edits that record it in the project's files. */
import { folders } from "../packaging/packages.ts"

/** A reason why no release was made, which is printed without a stack trace. */
export class ReleaseError extends Error {}

/** Replaces the first match of `pattern` in `file`. */
export interface Edit {
  readonly file: string
  readonly pattern: RegExp
  readonly replacement: string
}

export const applyEdit = (text: string, { file, pattern, replacement }: Edit): string => {
  if (!pattern.test(text)) throw new ReleaseError(`Cannot update ${file}: nothing in it matches ${pattern}.`)
  return text.replace(pattern, replacement)
}

export const nextMinor = (version: string): string => {
  const [major, minor] = version.split(".")
  return `${major}.${Number(minor) + 1}.0`
}

/** Throws unless `version` may follow the release `latest`. */
export const checkVersion = (version: string, latest: string): void => {
  if (!/^(0|[1-9]\d*)(\.(0|[1-9]\d*)){2}$/.test(version)) {
    throw new ReleaseError(`"${version}" is not a release version. Use three numbers, such as ${nextMinor(latest)}.`)
  }
  if (version.localeCompare(latest, "en", { numeric: true }) <= 0) {
    throw new ReleaseError(`${latest} is already released. Use a later version, such as ${nextMinor(latest)}.`)
  }
}

const setVersion = (version: string): ReadonlyArray<Edit> => [
  ...["package.json", ...folders.map((folder) => `packages/${folder}/package.json`)]
    .map((file) => ({ file, pattern: /(?<="version": ")[^"]+/, replacement: version })),
  {
    file: "packages/raft/src/internal/observability/status/version.ts",
    pattern: /(?<=release = ")[^"]+/,
    replacement: version
  }
]

/** The edits of the commit that is released. */
export const releaseEdits = (version: string): ReadonlyArray<Edit> => [
  ...setVersion(version),
  { file: "CHANGELOG.md", pattern: /^## .*\n\nUnreleased\.\s+/m, replacement: `## ${version}\n\n` }
]

/** The edits of the following commit, which records the released `commit` and starts the next minor version. */
export const followingEdits = (version: string, commit: string): ReadonlyArray<Edit> => [
  ...setVersion(nextMinor(version)),
  {
    file: "CHANGELOG.md",
    pattern: /^## .*\n\n/m,
    replacement: `## ${nextMinor(version)}\n\nUnreleased.\n\n$&Commit \`${commit}\`.\n\n`
  },
  { file: "test/released/Release.ts", pattern: /const releases = \[[^\]]*"/, replacement: `$&, "${commit}"` },
  {
    file: "test/released/Release.ts",
    pattern: /const versions\b[^}]*"/,
    replacement: `$&,\n  "${commit}": "${version}"`
  }
]
