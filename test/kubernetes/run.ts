/**
 * `pnpm torture --only kubernetes` runs `examples/jobs/kubernetes.yaml` on the real Kubernetes control plane, with the
 * template's own timings. It fails if an acknowledged write is lost, or if a request fails in a step that allows none.
 */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, rmSync } from "node:fs"
import { availableParallelism, tmpdir } from "node:os"
import { join } from "node:path"
import * as MeasuredCommit from "../../scripts/pages/measuredCommit.ts"
import { results } from "../released/Release.ts"
import { events } from "./events.ts"
import { buildCurrentImage, buildPreviousImage } from "./images.ts"
import { isolation, unmetRequirements } from "./requirements.ts"

export interface Flags {
  readonly events?: string | undefined
  readonly json?: string | undefined
  readonly parallel?: string | undefined
}

/** Returns the exit code. */
export const run = async (flags: Flags): Promise<number> => {
  const all = [...events.keys()]
  const names = [...new Set(flags.events?.split(",") ?? all)]
  const parallel = flags.parallel ?? `${availableParallelism()}`
  const problems = [
    ...names.filter((name) => !events.has(name)).map((name) => `"${name}" is not an event. Use ${all.join(", ")}.`),
    ...(/^[1-9]\d*$/.test(parallel) ? [] : [`--parallel must be a positive integer, but is "${parallel}".`]),
    ...unmetRequirements()
  ]
  for (const problem of problems) console.error(problem)
  if (problems.length > 0) return 2

  const interrupted = Promise.race(
    ["SIGINT", "SIGTERM", "SIGHUP"].map((signal) => new Promise((resolve) => process.on(signal, resolve)))
  )
  const commit = MeasuredCommit.current()
  const logs = join(results, "kubernetes", new Date().toISOString().replaceAll(":", "-"))
  const work = mkdtempSync(join(tmpdir(), "effect-raft-kubernetes-"))
  try {
    console.log("Building the images …")
    buildCurrentImage(join(work, "images"))
    if (names.includes("upgrade")) buildPreviousImage(join(work, "images"))
    mkdirSync(logs, { recursive: true })
    console.log(`Running ${names.join(", ")}. The logs are in ${logs}`)
    const program = [process.execPath, join(import.meta.dirname, "inside.ts"), work, logs, commit, parallel, ...names]
    // Detached, so that Ctrl-C reaches only this process, which then waits until the namespaces are empty.
    const child = spawn("unshare", [...isolation, ...program], {
      detached: true,
      stdio: ["pipe", "inherit", "inherit"]
    })
    void interrupted.then(() => child.stdin.end())
    await once(child, "exit")
    // A run that was interrupted, or whose cluster did not start, has no result.
    const result = join(logs, "result.json")
    if (flags.json !== undefined && existsSync(result)) copyFileSync(result, flags.json)
    return child.exitCode ?? 1
  } finally {
    rmSync(work, { recursive: true, force: true })
  }
}
