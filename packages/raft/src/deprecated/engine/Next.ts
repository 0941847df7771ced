/**
 * The engine's `Next` module, plus deprecated aliases from older versions.
 *
 * @stability experimental
 */
export * from "../../engine/data/Next.ts"
export type {
  /** @deprecated Use `WriteParts`. */
  WriteParts as Change
} from "../../engine/data/Next.ts"
