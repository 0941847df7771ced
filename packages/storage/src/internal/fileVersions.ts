/**
 * The format versions of a kind of file. Each feature level has its own version, with the same layout. A release that
 * lacks the level therefore rejects the file without changing it, instead of mistaking its contents for corruption.
 */
import { FeatureLevel, type State } from "effect-raft/engine"

export interface FileVersions {
  /** The version at feature level 0. */
  readonly plain: number
  readonly at: (level: number) => number
  readonly isSupported: (version: number) => boolean
}

export const startingAt = (plain: number): FileVersions => ({
  plain,
  at: (level) => plain + level,
  isSupported: (version) => version >= plain && version <= plain + FeatureLevel.newest
})

/** The highest feature level of any stored membership. */
export const levelOf = ({ log, snapshot }: State.Recovered): number =>
  Math.max(
    FeatureLevel.of(log.boundary.membership),
    FeatureLevel.of((log.memberships.at(-1) ?? log.boundary).membership),
    snapshot === undefined ? 0 : FeatureLevel.of(snapshot.membership)
  )
