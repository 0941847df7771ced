/** Counts a node's watches and their reruns, and exports the counts as metrics. */
import { Histogram } from "../../../shared/Histogram.ts"
import { gauge, seconds, type Series, total } from "../../../shared/MetricSeries.ts"
import type { QueryResult } from "../definition/localQueries.ts"

/** A query with one payload, and the watches that wait for its next result. */
interface Watched {
  readonly last: QueryResult
  readonly watchers: ReadonlySet<unknown>
}

/** The use of the queries with one name. */
interface Usage {
  readonly watched: Set<Watched>
  reruns: number
}

const countOf = (watched: Iterable<Watched>, isCounted: (last: QueryResult) => boolean): number => {
  let count = 0
  for (const { last, watchers } of watched) if (isCounted(last)) count += watchers.size
  return count
}

export class WatchUsage {
  /** The time that each round has spent in queries. */
  readonly rounds = new Histogram()
  readonly #byTag = new Map<string, Usage>()

  of(tag: string): Usage {
    const usage = this.#byTag.get(tag) ?? { watched: new Set(), reruns: 0 }
    this.#byTag.set(tag, usage)
    return usage
  }

  /** `labels` has the display name of each of the application's queries, by its tag. */
  series(labels: ReadonlyMap<string, string>): ReadonlyArray<Series> {
    const count = () => this.#byTag.values().reduce((sum, { watched }) => sum + countOf(watched, () => true), 0)
    const ofQuery = ([tag, query]: readonly [string, string]): ReadonlyArray<Series> => {
      const usage = this.of(tag)
      const untracked = gauge(
        "watches_untracked",
        "Number of watches whose query depends on the whole state or on a whole map",
        () => countOf(usage.watched, ({ reads }) => reads?.isBroad !== false)
      )
      const reruns = total("watch_reruns", "Number of reruns of a watched query after writes", () => usage.reruns)
      return [untracked, reruns].map((series) => ({ ...series, attributes: { query } }))
    }
    return [
      gauge("watches", "Number of local and remote watches that wait for a new result", count),
      seconds("watch_round", "Time spent on rerunning watched queries after a batch of writes", this.rounds),
      ...[...labels].flatMap(ofQuery)
    ]
  }
}
