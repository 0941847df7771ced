/** The executable, arguments and environment with which Node, Bun or Deno starts a worker process. */
import * as GarbageCollector from "@effect-raft/storage/shared/GarbageCollector"
import { realpathSync, statSync } from "node:fs"
import { devNull } from "node:os"
import { dirname } from "node:path"
import { memoryLimit } from "../sqlite/integrity/memoryLimit.ts"
import type { Role } from "./worker.ts"
import { loader } from "./workerLoader.ts"
import { isTypeScript } from "./workerSources.ts"

/** On Linux, this link leads to the running executable even after its file was replaced or removed. */
const running = "/proc/self/exe"

/** Prefers `process.execPath` while it is the running executable, because a process is named after its path. */
export const executable = (): string => {
  try {
    const own = statSync(running)
    const installed = statSync(process.execPath, { throwIfNoEntry: false })
    return own.ino === installed?.ino && own.dev === installed.dev ? process.execPath : running
  } catch {
    return process.execPath
  }
}

/** The node's working directory, unless a deployment has removed it. A runtime may not start without one. */
export const workingDirectory = (): string | undefined => {
  try {
    realpathSync.native(".")
    return undefined
  } catch {
    return "/"
  }
}

/** A worker inherits only memory flags. Others can run the application's code, or open a debugger's port. */
const inheritedFlag = /^--(?:max-(?:old-space|semi-space|heap)-size(?:-percentage)?=|jitless$)/

/** This flag may have its value in the next argument. It overrides `--max-old-space-size` regardless of order. */
const percentageFlag = "--max-old-space-size-percentage"

/** The megabytes of a container that a worker's heap leaves to the rest of the node, and the smallest heap limit. */
const reserved = 384
const minHeap = 128

/**
 * V8 sizes a heap as if its process were alone: up to 192 MB for new objects, and half of a container for old ones.
 * With these limits, a statement fails before a small container is killed. Inherited flags override them.
 */
const defaultFlags = ({ writes }: Role): ReadonlyArray<string> => {
  const left = Math.floor(memoryLimit() / 2 ** 20) - reserved
  return left < reserved
    ? ["--max-semi-space-size=1", `--max-old-space-size=${Math.max(minHeap, left)}`]
    : [`--max-semi-space-size=${writes ? 4 : 2}`]
}

/** Node strips types with WebAssembly. Optimizing that code would only cost memory, because it runs once. */
const sourceFlags = isTypeScript ? ["--liftoff-only"] : []

/** With this flag, Node cannot use the cached code of its built-in modules, and needs half as long again to start. */
const collectorFlags = GarbageCollector.isAvailable ? [] : ["--expose-gc"]

const flagsOf = (role: Role): ReadonlyArray<string> => {
  const { largeHeap } = role
  const inherited = [...process.env["NODE_OPTIONS"]?.replaceAll("\"", "").split(/\s+/) ?? [], ...process.execArgv]
    .map((flag) => flag.replaceAll("_", "-"))
    .map((flag, at, all) => flag === percentageFlag ? `${flag}=${all[at + 1]}` : flag)
    .filter((flag) => inheritedFlag.test(flag))
  // V8 aborts if it gets the size of the whole heap together with those of both generations.
  const defaults = inherited.some((flag) => flag.startsWith("--max-heap-size")) ? [] : defaultFlags(role)
  const flags = [...collectorFlags, ...defaults, ...inherited]
  if (largeHeap === undefined) return flags
  return [...flags.filter((flag) => !flag.startsWith(percentageFlag)), `--max-old-space-size=${largeHeap.megabytes}`]
}

/** Bun and Deno must ignore the configuration files in the working directory, which can list preloads. */
export const argumentsOf = (role: Role): ReadonlyArray<string> => {
  if ("bun" in process.versions) return [`--config=${devNull}`, "--no-env-file", "--no-install", "--eval", loader]
  const flags = flagsOf(role)
  return "deno" in process.versions
    ? ["eval", "--no-config", "--no-lock", `--v8-flags=${flags.join()}`, loader]
    : [...flags, ...sourceFlags, "--no-warnings", "--input-type=module", "--eval", loader]
}

/** The variables that add flags or attach a debugger. Windows ignores the case of their names. */
const flagVariable = /^(?:NODE_OPTIONS$|BUN_OPTIONS$|BUN_INSPECT)/i

/** SQLite's temporary files go in the database's directory, which is writable. */
export const environmentOf = (file: string, parent: NodeJS.ProcessEnv): NodeJS.ProcessEnv => ({
  // By default, glibc raises this threshold after the first large buffer, and then keeps the memory of freed ones.
  MALLOC_MMAP_THRESHOLD_: String(256 * 1024),
  ...Object.fromEntries(Object.entries(parent).filter(([name]) => !flagVariable.test(name))),
  NO_COLOR: "1",
  ELECTRON_RUN_AS_NODE: "1",
  [process.platform === "win32" ? "TMP" : "SQLITE_TMPDIR"]: parent["SQLITE_TMPDIR"] ?? dirname(file)
})
