/** Counts the findings of equal facts, so that a long log needs no more memory than a short one. */
import type { Fact, Finding } from "./finding.ts"

export interface Counted<F = Fact> {
  readonly fact: F
  readonly count: number
  /** The example of the first finding. */
  readonly example: string
}

/** The code bounds the facts of most tags, but a log can name any number of unknown commands. */
const maxFactsPerTag = 500

const keyOf = (fact: Fact): string => JSON.stringify({ ...fact, count: undefined })

export class Tally<F extends Fact = Fact> {
  readonly #counted = new Map<string, Counted<F>>()
  readonly #factsPerTag = new Map<string, number>()

  add(findings: Iterable<Finding<F>>): this {
    for (const finding of findings) {
      const key = keyOf(finding)
      const known = this.#counted.get(key) ?? this.#start(finding)
      if (known !== undefined) this.#counted.set(key, { ...known, count: known.count + (finding.count ?? 1) })
    }
    return this
  }

  countOf(fact: F): number {
    return this.#counted.get(keyOf(fact))?.count ?? 0
  }

  /** In the order of their first findings. */
  get all(): ReadonlyArray<Counted<F>> {
    return [...this.#counted.values()]
  }

  #start(finding: Finding<F>): Counted<F> | undefined {
    const facts = this.#factsPerTag.get(finding._tag) ?? 0
    if (facts === maxFactsPerTag) return undefined
    this.#factsPerTag.set(finding._tag, facts + 1)
    return { fact: finding, count: 0, example: finding.example?.() ?? "" }
  }
}
