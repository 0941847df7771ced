import { Admission } from "../src/internal/commands/admission.ts"
import { defaults } from "../src/RaftConfig.ts"

/** The admission check of a single-node cluster. It rejects only oversized commands. */
export const permissiveAdmission = ({ maxCommandBytes }: { readonly maxCommandBytes: number } = defaults): Admission =>
  new Admission({ maxCommandBytes, checkFor: undefined, others: () => noPeers, onBusy: () => {} })

const noPeers: ReadonlyArray<never> = []
