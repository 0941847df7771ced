/** Counts the results of a test run, and finds the tests that should not have been skipped. */

/** The part of Vitest's JSON report that is read here. */
export interface Report {
  readonly testResults: ReadonlyArray<{
    readonly name: string
    readonly status: string
    readonly message?: string
    readonly assertionResults: ReadonlyArray<{
      readonly status: string
      readonly fullName: string
      readonly failureMessages?: ReadonlyArray<string> | null
    }>
  }>
}

export type Outcome = "passed" | "failed" | "skipped"

export interface Result {
  /** The path of the file and the name of the test, or the name of a static check. */
  readonly name: string
  readonly outcome: Outcome
  /** The error of a failure, with its stack trace. */
  readonly error?: string | undefined
}

/** The cases of conformance suites that do not apply to their subject, on any machine. */
const expectedSkips: ReadonlyArray<RegExp> = [
  /MemoryNetwork\.system\.test\.ts: a network of the first version/,
  /(MemoryStorage|adapters\/classes\.system)\.test\.ts: .* if the storage reports them$/,
  /transport\.system\.test\.ts: MaelstromTransport as a Transport (the cluster ID|a dialling client)/
]

/** The result of each test. A file that failed outside its tests, as when it does not load, adds one failure. */
export const resultsOf = ({ testResults }: Report): ReadonlyArray<Result> =>
  testResults.flatMap(({ assertionResults, message, name, status }): ReadonlyArray<Result> => {
    const tests = assertionResults.map((test): Result => ({
      name: `${name}: ${test.fullName}`,
      outcome: test.status === "passed" || test.status === "failed" ? test.status : "skipped",
      error: test.failureMessages?.[0] ?? undefined
    }))
    return status === "failed" ? withFailure(tests, name, message) : tests
  })

export const isFailure = ({ outcome }: Result): boolean => outcome === "failed"

/** Adds a failure to the results of something that failed, unless they already have one. */
export const withFailure = (results: ReadonlyArray<Result>, name: string, error?: string): ReadonlyArray<Result> =>
  results.some(isFailure) ? results : [...results, { name, outcome: "failed", error }]

export const failUnexpectedSkip = (result: Result): Result =>
  result.outcome === "skipped" && !expectedSkips.some((pattern) => pattern.test(result.name))
    ? { name: `${result.name} (skipped, but not listed in scripts/runners/tally.ts)`, outcome: "failed" }
    : result

const maxErrorLength = 500

/** Describes a failure in one line, with the start of its error. A CI service may keep only the end of the output. */
export const lineOf = ({ error = "", name }: Result): string =>
  `✗ ${name}${error === "" ? "" : ` – ${error.replaceAll(/\s+/g, " ").slice(0, maxErrorLength)}`}`

/** The last line of a run. */
export const summaryOf = (results: ReadonlyArray<Result>): string => {
  const count = (outcome: Outcome) => results.filter((result) => result.outcome === outcome).length
  const skipped = count("skipped") > 0 ? `, ${count("skipped")} skipped` : ""
  return `${count("passed")} passed, ${count("failed")} failed${skipped}`
}
