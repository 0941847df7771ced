/** A command's last payload for each kind of outcome. Changing a few of its fields reaches the neighboring branches. */

/** The number of kinds of rejection that are remembered. */
const maxKinds = 8

export class EarlierPayloads {
  /** `count` is how often the kind has occurred or been chosen. */
  private readonly kinds = new Map<string, { readonly json: unknown; count: number }>()

  /** `kind` is the empty string for a payload that has changed the state. */
  add(kind: string, json: unknown): void {
    const count = this.kinds.get(kind)?.count ?? 0
    if (kind === "" || count > 0 || this.kinds.size < maxKinds) this.kinds.set(kind, { json, count: count + 1 })
  }

  /** Returns the payload of the rarest kind, which has usually passed the most checks. */
  choose(): unknown {
    const [rarest] = [...this.kinds.values()].toSorted((a, b) => a.count - b.count)
    if (rarest !== undefined) rarest.count++
    return rarest?.json
  }
}
