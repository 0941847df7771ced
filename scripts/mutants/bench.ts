/** A scratch copy of the project, in which tests run against one mutated file at a time. */
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import * as Evidence from "../mutation/evidence.ts"
import * as Scratch from "../mutation/scratch.ts"

export interface Bench {
  readonly root: string
  /** The test files that are known to pass without a mutant. */
  readonly passing: Set<string>
}

export const makeBench = (root: string): Bench => ({ root: Scratch.make(root), passing: new Set() })

/** Throws if the test files also fail without a mutant, which would make their failure meaningless. */
const assertPassing = async ({ root, passing }: Bench, files: ReadonlyArray<string>, limit: number): Promise<void> => {
  const unverified = files.filter((file) => !passing.has(file))
  const failure = await Evidence.runTests(root, unverified, limit)
  if (failure !== undefined) throw new Error(`fails without a mutant: ${failure.test}`)
  for (const file of unverified) passing.add(file)
}

/** Runs test files with `file` mutated, for at most `limit` seconds. Returns the first test that fails. */
export const tryWith = async (
  bench: Bench,
  { change, file }: { readonly file: string; readonly change: (text: string) => string },
  files: ReadonlyArray<string>,
  limit: number
): Promise<Evidence.Finding> => {
  if (files.length === 0) return undefined
  const path = join(bench.root, file)
  const original = readFileSync(path, "utf8")
  writeFileSync(path, change(original))
  const failure = await Evidence.runTests(bench.root, files, limit)
  writeFileSync(path, original)
  if (failure !== undefined) await assertPassing(bench, failure.file === undefined ? files : [failure.file], limit)
  return failure
}
