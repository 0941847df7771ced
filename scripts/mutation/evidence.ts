/**
 * The test layers that `pnpm mutate` runs, fastest first.
 *
 * A layer is a set of test files. For a mutant of an engine module, the test file named after that module is excluded,
 * because it mirrors the code.
 */
import { existsSync, globSync, readFileSync, rmSync } from "node:fs"
import { basename, dirname, join, relative, sep } from "node:path"
import { type Area, areaOf, type Mutant } from "../mutants/Mutant.ts"
import { runNode } from "../runners/runNode.ts"
import { tierThatRuns } from "../runners/tiers.ts"

export interface Layer {
  readonly name: string
  /** The description of the layer in the report. */
  readonly description: string
  /** Glob patterns for the test files, relative to the project root. */
  readonly files: ReadonlyArray<string>
  readonly areas: ReadonlyArray<Area>
  /** Whether to run only the files that the mutant names, that import its module, or that are named after it. */
  readonly isNear?: true
  /** The timeout in seconds, after which a run counts as failed. Default: 240. */
  readonly limit?: number
}

export const layers: ReadonlyArray<Layer> = [
  {
    name: "near",
    description: "tests that import the module, are named after it, or were written for the rule",
    files: ["packages/*/test/**/*.test.ts"],
    areas: ["engine", "driver", "storage", "sqlite", "transport", "stores", "sql", "cli"],
    isNear: true
  },
  {
    name: "scripts",
    description: "golden scripts",
    files: ["packages/raft/test/scripts.test.ts"],
    areas: ["engine"]
  },
  {
    name: "paper",
    description: "the properties and figures of the Raft paper",
    files: ["packages/raft/test/engine/paper*.test.ts"],
    areas: ["engine"]
  },
  {
    name: "suites",
    description: "conformance suites",
    files: [
      "packages/storage/test/FileStorage.test.ts",
      "packages/transport/test/TcpTransport.system.test.ts",
      "packages/raft/test/Memory{Storage,Network}.test.ts"
    ],
    areas: ["storage", "transport"]
  },
  {
    name: "nodes",
    description: "whole nodes in memory",
    files: ["packages/raft/test/Raft/*.test.ts"],
    areas: ["engine", "driver"]
  },
  {
    name: "services",
    description: "typed services, sessions, watches, clients and other tests on in-memory nodes",
    files: [
      "packages/raft/test/!(Memory*|scripts|simulation*).test.ts",
      "packages/raft/test/!(Raft|engine)/**/*.test.ts"
    ],
    areas: ["driver"]
  },
  {
    name: "wire",
    description: "sockets, frames and malformed input",
    files: ["packages/transport/test/**/!(TcpTransport.system).test.ts"],
    areas: ["transport"]
  },
  {
    name: "damage",
    description: "torn, corrupt, missing, foreign and old files",
    files: [
      "packages/storage/test/!(FileStorage|FileStorage.*.search|Sqlite*).test.ts",
      "packages/storage/test/internal/{,disk/,snapshots/,wal/}*.test.ts"
    ],
    areas: ["storage"]
  },
  {
    name: "stores",
    description: "Effect's stores on in-memory nodes",
    files: ["packages/stores/test/**/!(faults.search).test.ts"],
    areas: ["stores"]
  },
  {
    name: "databases",
    description: "the replicated SQL database",
    files: ["packages/sql/test/**/*.test.ts"],
    areas: ["sql"]
  },
  {
    name: "commands",
    description: "CLI commands and their output",
    files: ["packages/cli/test/**/*.test.ts"],
    areas: ["cli"]
  },
  {
    name: "crashes",
    description: "a crash after, and an error in, every disk call",
    files: ["packages/storage/test/FileStorage.{crashes,faults}.search.test.ts"],
    areas: ["storage"]
  },
  {
    name: "sqlite",
    description: "the conformance suite on SQLite, killed processes, corruption and I/O errors",
    files: ["packages/storage/test/Sqlite*.test.ts", "packages/storage/test/internal/{inspection,sqlite}/*.test.ts"],
    areas: ["sqlite"]
  },
  {
    name: "rules",
    description: "unit tests of other engine modules",
    files: ["packages/raft/test/engine/**/!(walk*|model*|paper*).test.ts"],
    areas: ["engine"]
  },
  {
    name: "walks",
    description: "random walks with invariant checks",
    files: ["packages/raft/test/engine/walk.search.test.ts"],
    areas: ["engine"]
  },
  {
    name: "model",
    description: "the model checker",
    files: ["packages/raft/test/engine/model*.test.ts"],
    areas: ["engine"]
  },
  {
    name: "wholenode",
    description: "deterministic simulation of the real storage, driver and wire format",
    files: ["test/wholenode/*.test.ts"],
    areas: ["engine", "driver", "storage", "transport"]
  },
  {
    name: "simulation",
    description: "deterministic simulation of in-memory nodes, with crashes and history checks",
    files: ["packages/raft/test/simulation*.test.ts", "packages/testing/test/TestCluster.search.test.ts"],
    areas: ["engine", "driver"]
  },
  {
    name: "processes",
    description: "real processes",
    files: [
      "test/{faults,operations,signals}/*.test.ts",
      "test/realms/*.system.test.ts",
      "test/runtimes/interpreted.*.test.ts"
    ],
    areas: ["engine", "driver", "storage", "transport"],
    limit: 900
  }
]

/** The test files of a layer that apply to a mutant. Only a test that CI runs counts as killing it. */
export const filesOf = (
  root: string,
  layer: Layer,
  { file, test }: Pick<Mutant, "file" | "test">
): ReadonlyArray<string> => {
  const own = basename(file, ".ts").toLowerCase()
  const isEngine = areaOf(file) === "engine"
  const named = layer.isNear === true && test !== undefined ? [test] : []
  return globSync([...layer.files, ...named], { cwd: root })
    .map((found) => found.split(sep).join("/"))
    .filter((found) => tierThatRuns(found, false) !== "release")
    .filter((found) => {
      const isNamedAfter = basename(found).split(".")[0]?.toLowerCase() === own
      if (layer.isNear !== true) return !isEngine || !isNamedAfter
      return found === test || (!isEngine && (isNamedAfter || importsOf(root, found).includes(join(file))))
    })
    .sort()
}

/** The relative imports of a file, resolved against the project root. */
const importsOf = (root: string, file: string): ReadonlyArray<string> =>
  [...readFileSync(join(root, file), "utf8").matchAll(/ from "(\.[^"]+)"/g)]
    .map(([, path = ""]) => join(dirname(file), path))

/** The first test that failed, or undefined if all passed. */
export type Finding = { readonly test: string; readonly file?: string } | undefined

interface Report {
  readonly testResults: ReadonlyArray<{
    readonly name: string
    readonly status: string
    readonly message: string
    readonly assertionResults: ReadonlyArray<{ readonly status: string; readonly fullName: string }>
  }>
}

/** A run with at most this many test files uses a single worker. */
const fewFiles = 10

/**
 * Runs test files in the project at `root` until one fails. Exceeding `seconds` is also a failure. Mutants often make a
 * test hang, so the per-test timeout is shorter than usual.
 */
export const runTests = async (root: string, files: ReadonlyArray<string>, seconds: number): Promise<Finding> => {
  if (files.length === 0) return undefined
  const results = join(root, "findings.json")
  rmSync(results, { force: true })
  const vitest = join(root, "node_modules/vitest/vitest.mjs")
  const args = [
    "run",
    "--root",
    root,
    "--bail=1",
    "--testTimeout=60000",
    "--reporter=json",
    `--outputFile.json=${results}`,
    // Each worker loads Effect, which takes longer than running a few files.
    ...(files.length > fewFiles ? [] : ["--maxWorkers=1"]),
    ...files
  ]
  const env = { ...outerEnvironment(), TEST_COMPLETE: undefined, NODE_OPTIONS: "--max-old-space-size=3072" }
  const end = await runNode([vitest, ...args], { cwd: root, env, stdio: "ignore" }, seconds * 1000)
  if (end === "timeout") return { test: `timed out after ${seconds} seconds` }
  if (end === 0) return undefined
  if (!existsSync(results)) return { test: "the tests did not run" }
  return firstFailure(root, JSON.parse(readFileSync(results, "utf8")))
}

/** The environment without the variables set by a parent test runner. */
export const outerEnvironment = (): NodeJS.ProcessEnv =>
  Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(VITEST|NODE_ENV|NODE_OPTIONS)/.test(name)))

/** The first failed test, or else a file that did not load, which Vitest may have aborted after a failure. */
const firstFailure = (root: string, { testResults }: Report): Finding => {
  const nameOf = (path: string) => relative(root, path).split(sep).join("/")
  for (const { assertionResults, name } of testResults) {
    const failed = assertionResults.find((test) => test.status === "failed")
    if (failed !== undefined) return { test: `${nameOf(name)}: ${failed.fullName.trim()}`, file: nameOf(name) }
  }
  const broken = testResults.find(({ assertionResults, status }) =>
    status === "failed" && assertionResults.length === 0
  )
  if (broken === undefined) return { test: "an error outside any test" }
  return { test: `${nameOf(broken.name)} did not load`, file: nameOf(broken.name) }
}
