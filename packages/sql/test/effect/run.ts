/**
 * Runs Effect's own tests of its SQLite driver, and of what Effect keeps in SQL, on three nodes:
 *
 *     node packages/sql/test/effect/run.ts PATH_OF_A_CLONE_OF_EFFECT [PART_OF_A_FILE_NAME]
 *
 * The tests are copied out of the clone for the time of the run. They may belong to another release than the installed
 * one, so they first run on Effect's own driver. What passes there must pass here, except for `others`.
 */
import { execFileSync, spawnSync } from "node:child_process"
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"

const root = join(import.meta.dirname, "../../../..")
const work = join(root, "results/effect-sql")

const driver = "packages/sql/sqlite-node/test"
const cluster = "packages/platform/node/test/cluster"
const effect = "packages/effect/test/unstable"

/** What these tests are about is not there: locks of a file, and copies by the driver. */
const others = [
  "uses a 5 second busy timeout",
  "starts transactions immediately",
  "fails a contended transaction with a typed error",
  "fails on lock errors",
  "supports backup and export",
  // The clock of this test stands still while nodes talk to each other. On one node it passes.
  "keeps held messages readable while entity layers build"
]

/** Where each file of Effect goes. */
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

/** The tests of other databases are left out: their containers are not there. */
const withoutOthers = (text: string): string =>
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
      writeFileSync(join(work, folder, basename(path).replace(".integration", "")), withoutOthers(text))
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

/** How many bytes a run may print. */
const mostOutput = 256 * 1024 * 1024

/** Runs the tests on a driver. Returns those that pass, and why the others fail. */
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
  const { stderr } = spawnSync(process.execPath, args, { cwd: root, encoding: "utf8", maxBuffer: mostOutput })
  const { testResults }: Report = JSON.parse(readFileSync(report, "utf8"))
  const tests = testResults.flatMap(({ assertionResults }) => assertionResults)
  // The process that ran them has ended. Only Vitest can say why.
  if (tests.some(({ status }) => status === "pending")) console.log(`Some tests on ${driver} did not end:\n${stderr}`)
  return {
    passed: tests.filter(({ status }) => status === "passed").map(({ fullName }) => fullName),
    failed: new Map(tests.map(({ failureMessages, fullName }) => [fullName, failureMessages.join("\n")]))
  }
}

const [clone = "", part = ""] = process.argv.slice(2)
if (clone === "" || !existsSync(clone)) {
  console.log("Effect's own tests were not run: name the path of a clone of github.com/Effect-TS/effect")
} else {
  copy(clone)
  const [theirs, ours] = [run("effect", part), run("raft", part)]
  const missing = theirs.passed.filter((name) => !ours.passed.includes(name))
  const wrong = missing.filter((name) => !others.some((each) => name.endsWith(each)))
  for (const name of wrong) console.log(`✗ ${name}\n${ours.failed.get(name)}`)
  console.log(`${theirs.passed.length} tests pass on Effect's driver. Of these ${missing.length} fail on three nodes:`)
  for (const name of missing) console.log(`- ${name}${wrong.includes(name) ? "" : " (is about something else)"}`)
  process.exitCode = wrong.length === 0 ? 0 : 1
}
