/** `Next` of the engine, with the names that earlier releases gave to its parts. */
export * from "../../engine/data/Next.ts"
export type {
  /** @deprecated The name is now `WriteParts`. */
  WriteParts as Change
} from "../../engine/data/Next.ts"
