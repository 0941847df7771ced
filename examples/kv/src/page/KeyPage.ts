/** One page of the key list. */

/** The number of keys per page. */
export const maxListed = 10

/** The number of code points of a value that the list shows. */
export const maxShown = 200

export interface KeyPage {
  /** Sorted by key. `index` is the log entry that wrote the value. */
  readonly entries: ReadonlyArray<{
    readonly key: string
    /** The value, truncated if it is long. */
    readonly start: string
    /** The size of the full value in UTF-8, or null if `start` is the full value. */
    readonly fullBytes: number | null
    readonly index: number
  }>
  /** Whether more keys follow. */
  readonly hasMore: boolean
  /** The number of keys in the store, regardless of the filter. */
  readonly total: number
  /** The node whose local state this is, if the read was stale. Null if the read was linearizable. */
  readonly staleNode: string | null
}
