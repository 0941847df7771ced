/**
 * Searches for removal mutants that survive the tests.
 *
 * A copy of the project gets a runtime switch for each removal. The tests first run unmutated, to record which switches
 * each one reaches. Then each test file runs once per removal that it reaches, until a test fails. The tests closest to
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
import { type Ended, type Round, run } from "./rounds.ts"
import { type Numbered, withSwitches } from "./switches.ts"

/** The timeout for an unmutated test file, in seconds. */
const baselineTimeout = 30

/** The total test time allowed per removal, in seconds. */
const secondsPerMutant = 10

/** The number of rounds that share a process. */
const roundsPerProcess = 40

/** Test layers that are skipped: they are slow, or start child processes, where switches have no effect. */
const slowLayers = ["crashes", "walks", "model", "wholenode", "simulation", "processes"]

/** A removal and its test results. */
interface Candidate extends Numbered {
  isKilled: boolean
  /** Whether time ran out before all of its tests had run. */
  isUnfinished: boolean
  isReached: boolean
  /** The seconds spent on test files that did not kill it. */
  spent: number
}

/** A test file that passes unmutated. */
interface Test extends Ended {
  readonly test: string
}

/** A test file to run against a removal. */
interface Job {
  readonly candidate: Candidate
  readonly test: Test
}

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
  private readonly onProgress: (message: string) => void

  constructor(root: string, candidates: ReadonlyArray<Candidate>, end: number, onProgress: (message: string) => void) {
    this.root = root
    this.candidates = candidates
    this.end = end
    this.onProgress = onProgress
  }

  get isPastDeadline(): boolean {
    return performance.now() >= this.end
  }

  /** Runs the tests that `testsFor` returns for each source file against its remaining removals. */
  async runTests(testsFor: (file: string) => ReadonlyArray<string>): Promise<void> {
    if (this.isPastDeadline) return markUnfinished(this.candidates)
    const open = new Set(this.candidates.filter(({ isKilled }) => !isKilled).map(({ file }) => file))
    const tests = new Map([...open].map((file) => [file, new Set(testsFor(file))]))
    const passing = await this.runBaseline([...new Set([...tests.values()].flatMap((names) => [...names]))])
    const left = this.candidates.filter(({ isKilled }) => !isKilled).length
    this.onProgress(`${left} of ${this.candidates.length} mutants remain. Running ${passing.length} test files`)
    const jobs = passing.flatMap((test) => {
      const reached = new Set(test.reached)
      const covered = this.candidates.filter(({ file, number }) =>
        reached.has(number) && tests.get(file)?.has(test.test)
      )
      return covered.map((candidate) => ({ candidate, test }))
    })
    await inParallel(chunksOf(jobs, roundsPerProcess), (chunk) => this.runJobs(chunk))
  }

  /** Runs tests unmutated. Returns those that pass, fastest first. */
  private async runBaseline(tests: ReadonlyArray<string>): Promise<ReadonlyArray<Test>> {
    const passing: Array<Test> = []
    await inParallel(chunksOf(tests, roundsPerProcess), async (chunk) => {
      const ended = await run(this.root, chunk.map((test) => ({ test: join(this.root, test) })), baselineTimeout)
      for (const [index, test] of chunk.entries()) {
        const result = ended[index]
        if (result !== undefined && result.failed === undefined && result.passed > 0) passing.push({ ...result, test })
      }
    })
    return passing.toSorted((left, right) => left.seconds - right.seconds)
  }

  /** Runs each test with its removal enabled. */
  private async runJobs(jobs: ReadonlyArray<Job>): Promise<void> {
    const open = jobs.filter(({ candidate }) => !candidate.isKilled && candidate.spent < secondsPerMutant)
    const last = open.at(-1)
    if (last === undefined) return
    if (this.isPastDeadline) return markUnfinished(open.map(({ candidate }) => candidate))
    const roundOf = (test: Test, removed?: number): Round => ({ test: join(this.root, test.test), removed })
    const rounds = [...open.map(({ candidate, test }) => roundOf(test, candidate.number)), roundOf(last.test)]
    const seconds = Math.max(...open.map(({ test }) => test.seconds))
    const ended = await run(this.root, rounds, Math.ceil(10 + 5 * seconds))
    // If the final unmutated round fails, a mutant has corrupted the process's state, so bisect.
    if (ended.at(-1)?.failed !== undefined && open.length > 1) {
      await this.runJobs(open.slice(0, open.length >> 1))
      return this.runJobs(open.slice(open.length >> 1))
    }
    for (const [index, { candidate, test }] of open.entries()) {
      const result = ended[index]
      candidate.isKilled ||= result !== undefined && (result.failed !== undefined || result.passed < test.passed)
      candidate.isReached = true
      candidate.spent += test.seconds
    }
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

const messageOf = ({ file, first, isReached, what }: Candidate): string =>
  isReached
    ? `${file}:${first}: no test fails ${what}`
    : `${file}:${first}: not covered by fast tests, so none fails ${what}`

/** The results of a search. */
export interface Outcome {
  readonly killed: number
  /** The number of mutants whose tests did not all run before time ran out. */
  readonly untested: number
  /** One message per surviving mutant. */
  readonly survivors: ReadonlyArray<string>
}

export interface Options {
  readonly isWanted: (removal: Removal) => boolean
  /** No further tests start after this many minutes. */
  readonly minutes: number
  /** Receives progress messages. */
  readonly onProgress: (message: string) => void
}

/** Searches the given sources at `root`. */
export const search = async (
  root: string,
  files: ReadonlyArray<string>,
  { isWanted, minutes, onProgress }: Options
): Promise<Outcome> => {
  const copy = Scratch.make(root)
  copyFileSync(join(copy, "scripts/mutants/repeat.ts"), join(copy, "scripts/mutants/repeat.test.ts"))
  const candidates: Array<Candidate> = []
  for (const file of files) {
    const module = parse(file, readFileSync(join(root, file), "utf8"))
    const own = removalsOf(module).filter(isWanted)
      .map((removal, index) => ({
        ...removal,
        number: candidates.length + index,
        isKilled: false,
        isUnfinished: false,
        isReached: false,
        spent: 0
      }))
    candidates.push(...own)
    writeFileSync(join(copy, file), withSwitches(module, own))
  }
  const searcher = new Search(copy, candidates, performance.now() + minutes * 60_000, onProgress)
  await searcher.runTests((file) => testsOf(root, file, true))
  await searcher.runTests((file) => testsOf(root, file, false))
  const open = candidates.filter(({ isKilled }) => !isKilled)
  const survivors = open.filter(({ isUnfinished }) => !isUnfinished)
  // Omit survivors that are nested in a surviving statement.
  const outermost = survivors.filter((candidate) => !survivors.some((other) => contains(other, candidate)))
  return {
    killed: candidates.length - open.length,
    untested: open.length - survivors.length,
    survivors: outermost.map(messageOf)
  }
}
