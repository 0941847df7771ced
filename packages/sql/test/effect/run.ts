/**
 * Runs Effect's tests for its SQLite driver and SQL stores against a three-node cluster:
 *
 *     node packages/sql/test/effect/run.ts PATH_TO_EFFECT_CLONE [FILE_NAME_FILTER]
 *
 * The tests are copied from the clone. They may target a different version than the installed one, so they first run on
 * Effect's driver. Every test that passes there must pass here, except for `notApplicable`.
 */
import { execFileSync, spawnSync } from "node:child_process"
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"

const root = join(import.meta.dirname, "../../../..")
const work = join(root, "results/effect-sql")

const driver = "packages/sql/sqlite-node/test"
const cluster = "packages/platform/node/test/cluster"
const effect = "packages/effect/test/unstable"

/** Tests of features that this driver does not have: file locks and driver-level backups. */
const notApplicable = [
  "uses a 5 second busy timeout",
  "starts transactions immediately",
  "fails a contended transaction with a typed error",
  "fails on lock errors",
  "supports backup and export",
  // This test freezes the clock while the nodes need to communicate. It passes on a single node.
  "keeps held messages readable while entity layers build"
]

/** The Effect files to copy, by destination directory. */
const files: Readonly<Record<string, ReadonlyArray<string>>> = {
  tests: [
    ...[
      "Client",
      "KeyValueStore",
      "Persistence",
      "Resolver",
      "SqlEventJournal",
      "SqlEventLogServerEncrypted",
      "SqlEventLogServerUnencrypted",
      "SqliteMigrator"
    ].map((name) => `${driver}/${name}.test.ts`),
    `${cluster}/SqlMessageStorage.integration.test.ts`,
    `${cluster}/SqlRunnerStorage.integration.test.ts`,
    `${cluster}/MessageStorageTest.ts`
  ],
  "effect-test/unstable/persistence": [
    "KeyValueStoreTest",
    "PersistedCacheTest",
    "PersistedQueueTest",
    "SqlCleanupTest"
  ].map((name) => `${effect}/persistence/${name}.ts`),
  "effect-test/unstable/eventlog": [`${effect}/eventlog/SqlEventLogServerUnencryptedStorageTest.ts`]
}

/** Disables the tests for other databases, whose containers are not available. */
const withoutOtherDatabases = (text: string): string =>
  text.replaceAll("effect/unstable/", "effect/").replaceAll(/^( *)\["(pg|mysql)", /gm, "$1// [\"$2\", ")

const container = (name: string) => `import { Effect, Layer } from "effect"
export const ${name} = { layerClient: Layer.effectDiscard(Effect.fail("none")) } as any
`

const drivers = {
  effect: "packages/sql/node_modules/@effect/sql-sqlite-node/dist/index.js",
  raft: "packages/sql/test/effect/driver.ts"
}

const configuration = (driver: string) => `import { fileURLToPath } from "node:url"
const here = (path) => fileURLToPath(new URL(path, import.meta.url))
export default {
  resolve: {
    alias: [
      { find: "@effect/sql-sqlite-node", replacement: here("../../${driver}") },
      {
        find: /^effect\\/(internal|eventlog\\/internal)\\/(.*)$/,
        replacement: here("../../node_modules/effect/dist/$1/$2.js")
      },
      { find: /^effect-test\\/(.*)$/, replacement: here("./effect-test/$1.ts") }
    ]
  },
  test: { include: ["results/effect-sql/tests/*.test.ts"], testTimeout: 60_000, hookTimeout: 60_000, isolate: false }
}
`

const copy = (clone: string): void => {
  rmSync(work, { recursive: true, force: true })
  for (const [folder, paths] of Object.entries(files)) {
    mkdirSync(join(work, folder), { recursive: true })
    for (const path of paths) {
      const text = execFileSync("git", ["-C", clone, "show", `HEAD:${path}`], { encoding: "utf8" })
      writeFileSync(join(work, folder, basename(path).replace(".integration", "")), withoutOtherDatabases(text))
    }
  }
  mkdirSync(join(work, "fixtures"))
  writeFileSync(join(work, "fixtures/pg-utils.ts"), container("PgContainer"))
  writeFileSync(join(work, "fixtures/mysql2-utils.ts"), container("MysqlContainer"))
}

interface Report {
  readonly testResults: ReadonlyArray<{
    readonly assertionResults: ReadonlyArray<{
      readonly status: string
      readonly fullName: string
      readonly failureMessages: ReadonlyArray<string>
    }>
  }>
}

/** The maximum output of a run, in bytes. */
const maxOutput = 256 * 1024 * 1024

/** Runs the tests on a driver. Returns the passed tests and the failure messages. */
const run = (driver: keyof typeof drivers, part: string) => {
  const [config, report] = [join(work, `${driver}.config.ts`), join(work, `${driver}.json`)]
  writeFileSync(config, configuration(drivers[driver]))
  const vitest = join(root, "node_modules/vitest/vitest.mjs")
  const args = [
    vitest,
    "run",
    "--config",
    config,
    "--reporter=dot",
    "--reporter=json",
    `--outputFile.json=${report}`,
    part
  ]
  const { stderr } = spawnSync(process.execPath, args, { cwd: root, encoding: "utf8", maxBuffer: maxOutput })
  const { testResults }: Report = JSON.parse(readFileSync(report, "utf8"))
  const tests = testResults.flatMap(({ assertionResults }) => assertionResults)
  // The test process exited early. The reason is only in Vitest's output.
  if (tests.some(({ status }) => status === "pending")) {
    console.log(`Some tests on ${driver} did not finish:\n${stderr}`)
  }
  return {
    passed: tests.filter(({ status }) => status === "passed").map(({ fullName }) => fullName),
    failed: new Map(tests.map(({ failureMessages, fullName }) => [fullName, failureMessages.join("\n")]))
  }
}

const [clone = "", part = ""] = process.argv.slice(2)
if (clone === "" || !existsSync(clone)) {
  console.log("Effect's tests were not run: pass the path to a clone of github.com/Effect-TS/effect")
} else {
  copy(clone)
  const [reference, actual] = [run("effect", part), run("raft", part)]
  const missing = reference.passed.filter((name) => !actual.passed.includes(name))
  const unexpected = missing.filter((name) => !notApplicable.some((each) => name.endsWith(each)))
  for (const name of unexpected) console.log(`✗ ${name}\n${actual.failed.get(name)}`)
  console.log(
    `${reference.passed.length} tests pass on Effect's driver. Of these ${missing.length} fail on three nodes:`
  )
  for (const name of missing) console.log(`- ${name}${unexpected.includes(name) ? "" : " (not applicable)"}`)
  process.exitCode = unexpected.length === 0 ? 0 : 1
}
