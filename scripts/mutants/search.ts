/**
 * Searches for removal mutants that survive the tests.
 *
 * A copy of the project gets a runtime switch for each removal. The tests first run unmutated, to record which switches
 * each one reaches. Then each test runs once per removal that it reaches, until a test fails. The tests closest to
 * a source file run first, and fast ones before slow ones.
 */
import { copyFileSync, readFileSync, writeFileSync } from "node:fs"
import { availableParallelism } from "node:os"
import { join } from "node:path"
import { parse } from "../checks/syntax.ts"
import * as Evidence from "../mutation/evidence.ts"
import * as Scratch from "../mutation/scratch.ts"
import { areaOf } from "./Mutant.ts"
import { type Removal, removalsOf } from "./removals.ts"
import { type Case, type Ended, type Round, run } from "./rounds.ts"
import { type Numbered, withSwitches } from "./switches.ts"

/** The timeout for an unmutated test, in seconds. */
const baselineTimeout = 30

/** The number of removals, or of unmutated test files, that share a process. */
const perProcess = 25

/** Test layers that are skipped: they are slow, or start child processes, where switches have no effect. */
const slowLayers = ["crashes", "walks", "model", "wholenode", "simulation", "processes"]

/** A removal and its test results. */
interface Candidate extends Numbered {
  failure: Ended["failure"]
  /** Whether time ran out before all of its tests had run. */
  isUnfinished: boolean
  /** The number of tests that reach it. */
  reachedBy: number
  /** The tests that it has survived. */
  readonly survived: Array<Test>
}

/** A test that passes unmutated. */
interface Test extends Case {
  readonly file: string
}

/** The tests to run against a removal. */
interface Job {
  readonly candidate: Candidate
  readonly tests: ReadonlyArray<Test>
}

const isAlive = ({ failure }: Candidate): boolean => failure === undefined

/** The first tests that start within `seconds`. */
const within = (seconds: number, tests: ReadonlyArray<Test>): ReadonlyArray<Test> =>
  tests.filter((_, index) => secondsOf(tests.slice(0, index)) < seconds)

const secondsOf = (tests: ReadonlyArray<Test>): number => tests.reduce((sum, { seconds }) => sum + seconds, 0)

/** The tests closest to a source file, or all other fast ones. */
const testsOf = (root: string, file: string, isNear: boolean): ReadonlyArray<string> =>
  Evidence.layers
    .filter(({ areas, name }) => areas.includes(areaOf(file)) && !slowLayers.includes(name))
    .filter((layer) => isNear === (layer.isNear === true))
    .flatMap((layer) => Evidence.filesOf(root, layer, { file }))

/** Runs the tasks with one worker per CPU. */
const inParallel = async <A>(tasks: Iterable<A>, work: (task: A) => Promise<void>): Promise<void> => {
  const left = tasks[Symbol.iterator]()
  const worker = async () => {
    for (let next = left.next(); next.done !== true; next = left.next()) await work(next.value)
  }
  await Promise.all(Array.from({ length: availableParallelism() }, worker))
}

class Search {
  private readonly root: string
  private readonly candidates: ReadonlyArray<Candidate>
  private readonly end: number
  private readonly options: Options

  constructor(root: string, candidates: ReadonlyArray<Candidate>, options: Options) {
    this.root = root
    this.candidates = candidates
    this.end = performance.now() + options.minutes * 60_000
    this.options = options
  }

  get isPastDeadline(): boolean {
    return performance.now() >= this.end
  }

  /** Runs the tests that `testsFor` returns for each source file against its remaining removals. */
  async runTests(testsFor: (file: string) => ReadonlyArray<string>): Promise<void> {
    if (this.isPastDeadline) return markUnfinished(this.candidates)
    const { onProgress, seconds } = this.options
    const open = this.candidates.filter((candidate) => isAlive(candidate) && secondsOf(candidate.survived) < seconds)
    const files = new Map([...new Set(open.map(({ file }) => file))].map((file) => [file, testsFor(file)]))
    const passing = await this.runBaseline([...new Set([...files.values()].flat())])
    onProgress(`${open.length} of ${this.candidates.length} mutants remain. Running ${passing.length} tests`)
    const jobs = open.flatMap((candidate) => {
      const reaching = passing.filter(({ file, reached }) =>
        reached.includes(candidate.number) && files.get(candidate.file)?.includes(file)
      )
      candidate.reachedBy += reaching.length
      return reaching.length === 0
        ? []
        : { candidate, tests: within(seconds - secondsOf(candidate.survived), reaching) }
    })
    // A removal that few tests reach is both the quickest to run and the most likely to survive.
    jobs.sort((left, right) => left.candidate.reachedBy - right.candidate.reachedBy)
    await inParallel(chunksOf(jobs, perProcess), (chunk) => this.runJobs(chunk))
  }

  /** Runs test files unmutated. Returns the tests that pass, fastest first. */
  private async runBaseline(files: ReadonlyArray<string>): Promise<ReadonlyArray<Test>> {
    const passing: Array<Test> = []
    await inParallel(chunksOf(files, perProcess), async (chunk) => {
      const ended = await run(this.root, chunk.map((file) => ({ test: join(this.root, file) })), baselineTimeout)
      for (const [index, file] of chunk.entries()) {
        const { failure, passed = [] } = ended[index] ?? {}
        if (failure !== undefined) this.options.onProgress(`Skipping the tests of ${file} that fail without a mutant`)
        passing.push(...passed.map((test) => ({ ...test, file })))
      }
    })
    return passing.toSorted((left, right) => left.seconds - right.seconds)
  }

  /** One round for each file of the tests. */
  private roundsOf(tests: ReadonlyArray<Test>, removed?: number): ReadonlyArray<Round> {
    return [...new Set(tests.map(({ file }) => file))].map((file) => ({
      test: join(this.root, file),
      only: tests.filter((test) => test.file === file).map(({ position }) => position),
      removed
    }))
  }

  /** Runs the tests of each removal with that removal enabled. */
  private async runJobs(jobs: ReadonlyArray<Job>): Promise<void> {
    if (this.isPastDeadline) return markUnfinished(jobs.map(({ candidate }) => candidate))
    const all = jobs.flatMap(({ tests }) => tests)
    const mutated = jobs.flatMap(({ candidate, tests }) => this.roundsOf(tests, candidate.number))
    const rounds = [...mutated, ...this.roundsOf(all.slice(-1))]
    const ended = await run(this.root, rounds, Math.ceil(2 + 3 * Math.max(...all.map(({ seconds }) => seconds))))
    // If the final unmutated round fails, a mutant has corrupted the process's state, so bisect.
    if (ended.at(-1)?.failure !== undefined && jobs.length > 1) {
      await this.runJobs(jobs.slice(0, jobs.length >> 1))
      return this.runJobs(jobs.slice(jobs.length >> 1))
    }
    for (const { candidate, tests } of jobs) {
      const own = ended.filter((_, index) => rounds[index]?.removed === candidate.number)
      // A failure in a `beforeAll` hook shows only as tests that did not run.
      const isComplete = own.flatMap(({ passed }) => passed).length === tests.length
      candidate.failure = own.find(({ failure }) => failure !== undefined)?.failure ??
        (isComplete ? undefined : "error")
      if (isAlive(candidate)) candidate.survived.push(...tests)
    }
    this.options.onProgress(`${jobs.filter(({ candidate }) => isAlive(candidate)).length} of ${jobs.length} passed`)
  }
}

const chunksOf = <A>(all: ReadonlyArray<A>, size: number): ReadonlyArray<ReadonlyArray<A>> =>
  Array.from({ length: Math.ceil(all.length / size) }, (_, index) => all.slice(index * size, (index + 1) * size))

const markUnfinished = (candidates: ReadonlyArray<Candidate>): void => {
  for (const candidate of candidates) candidate.isUnfinished = true
}

const contains = (outer: Candidate, inner: Candidate): boolean =>
  outer !== inner && outer.file === inner.file && outer.isStatement
  && outer.around.start <= inner.around.start && inner.around.end <= outer.around.end

const messageOf = ({ failure, file, first, reachedBy, survived, what }: Candidate): string => {
  if (failure === "timeout") return `${file}:${first}: a test times out ${what}`
  if (reachedBy === 0) return `${file}:${first}: not covered by fast tests, so none fails ${what}`
  return `${file}:${first}: no test fails ${what} (${survived.length} of ${reachedBy} ran)`
}

/** The results of a search. */
export interface Outcome {
  readonly killed: number
  /** The number of mutants whose tests did not all run before time ran out. */
  readonly untested: number
  /** One message per surviving mutant. */
  readonly survivors: ReadonlyArray<string>
  /**
   * One message per mutant under which a test timed out. These are not kills, because a busy machine can cause them.
   */
  readonly timeouts: ReadonlyArray<string>
}

export interface Options {
  readonly isWanted: (removal: Removal) => boolean
  /** No further tests start after this many minutes. */
  readonly minutes: number
  /** No further tests start against one mutant after this many seconds. */
  readonly seconds: number
  /** The test files to run. Default: the closest ones, and then the other fast ones of the area. */
  readonly tests?: ReadonlyArray<string> | undefined
  /** Receives progress messages. */
  readonly onProgress: (message: string) => void
}

/** Searches the given sources at `root`. */
export const search = async (
  root: string,
  files: ReadonlyArray<string>,
  options: Options
): Promise<Outcome> => {
  const { isWanted, tests } = options
  const copy = Scratch.make(root)
  copyFileSync(join(copy, "scripts/mutants/repeat.ts"), join(copy, "scripts/mutants/repeat.test.ts"))
  const candidates: Array<Candidate> = []
  for (const file of files) {
    const module = parse(file, readFileSync(join(root, file), "utf8"))
    const own = removalsOf(module).filter(isWanted)
      .map((removal, index) => ({
        ...removal,
        number: candidates.length + index,
        failure: undefined,
        isUnfinished: false,
        reachedBy: 0,
        survived: []
      }))
    candidates.push(...own)
    writeFileSync(join(copy, file), withSwitches(module, own))
  }
  const searcher = new Search(copy, candidates, options)
  await searcher.runTests((file) => tests ?? testsOf(root, file, true))
  if (tests === undefined) await searcher.runTests((file) => testsOf(root, file, false))
  const open = candidates.filter(isAlive)
  const survivors = open.filter(({ isUnfinished }) => !isUnfinished)
  // Omit survivors that are nested in a surviving statement.
  const outermost = survivors.filter((candidate) => !survivors.some((other) => contains(other, candidate)))
  return {
    killed: candidates.filter(({ failure }) => failure === "error").length,
    untested: open.length - survivors.length,
    survivors: outermost.map(messageOf),
    timeouts: candidates.filter(({ failure }) => failure === "timeout").map(messageOf)
  }
}
