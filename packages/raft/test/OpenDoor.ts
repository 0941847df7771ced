import { Admission } from "../src/internal/commands/admission.ts"
import { defaults } from "../src/RaftConfig.ts"

/** A door of a node without other members. It refuses only what is too large. */
export const openDoor = ({ maxCommandBytes }: { readonly maxCommandBytes: number } = defaults): Admission =>
  new Admission({ maxCommandBytes, checkFor: undefined, others: () => nobody, onBusy: () => {} })

const nobody: ReadonlyArray<never> = []
