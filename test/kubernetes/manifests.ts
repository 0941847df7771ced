/** The example's deployment files, and the edits that their comments prescribe. */
import { execFileSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { latest, root } from "../released/Release.ts"

export const example = join(root, "examples/jobs")

export const currentFile = (name: string): string => readFileSync(join(example, name), "utf8")

export const previousFile = (name: string): string =>
  execFileSync("git", ["show", `${latest}:examples/jobs/${name}`], { cwd: root, encoding: "utf8" })

export const template = currentFile("kubernetes.yaml")

/** Throws if the text has no match, so that an edit of the template cannot silently empty an event. */
export const edited = (text: string, pattern: RegExp, replacement: string): string => {
  if (!pattern.test(text)) throw new Error(`the manifest does not match ${pattern}`)
  return text.replace(pattern, replacement)
}

/** The template with this many pods, of which the first `listed` are in `RAFT_PEERS`. */
export const sized = (replicas: number, listed = replicas): string => {
  const peers = Array.from({ length: listed }, (_, n) => `jobs-${n}=jobs-${n}.jobs.$(NAMESPACE).svc:7101`)
  const scaled = edited(template, /^ {2}replicas: 3/m, `  replicas: ${replicas}`)
  return edited(edited(scaled, /minAvailable: 2/, `minAvailable: ${replicas - 1}`), /"jobs-0=[^"]*"/, `"${peers}"`)
}

/** The `kubectl` commands in a file's comments, without the program's name. */
export const commandsIn = (text: string): ReadonlyArray<string> =>
  [...text.replaceAll(/\\\n# +/g, "").matchAll(/^# {4,}kubectl (.*?)(?: &&)?$/gm)].map(([, command = ""]) => command)
