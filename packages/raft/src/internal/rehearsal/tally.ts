/** Counts the findings of equal facts, so that a long log needs no more memory than a short one. */
import type { Fact, Finding } from "./finding.ts"

export interface Counted {
  readonly fact: Fact
  readonly count: number
  /** The example of the first finding. */
  readonly example: string
}

/** The code bounds the facts of most tags, but a log can name any number of unknown commands. */
const maxFactsPerTag = 500

const keyOf = (fact: Fact): string => JSON.stringify({ ...fact, count: undefined })

export class Tally {
  readonly #counted = new Map<string, Counted>()
  readonly #factsPerTag = new Map<string, number>()

  add(findings: Iterable<Finding>): this {
    for (const finding of findings) {
      const key = keyOf(finding)
      const known = this.#counted.get(key) ?? this.#start(finding)
      if (known !== undefined) this.#counted.set(key, { ...known, count: known.count + (finding.count ?? 1) })
    }
    return this
  }

  countOf(fact: Fact): number {
    return this.#counted.get(keyOf(fact))?.count ?? 0
  }

  /** In the order of their first findings. */
  get all(): ReadonlyArray<Counted> {
    return [...this.#counted.values()]
  }

  #start(finding: Finding): Counted | undefined {
    const facts = this.#factsPerTag.get(finding._tag) ?? 0
    if (facts === maxFactsPerTag) return undefined
    this.#factsPerTag.set(finding._tag, facts + 1)
    return { fact: finding, count: 0, example: finding.example?.() ?? "" }
  }
}
