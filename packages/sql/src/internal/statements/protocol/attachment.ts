/**
 * Consecutive bytes of a stream. As the result or the only argument of a call to a worker, they are sent without being
 * cloned. The receiver may get them split at other offsets.
 */
export class Attachment {
  readonly chunks: ReadonlyArray<Uint8Array>

  constructor(chunks: ReadonlyArray<Uint8Array>) {
    this.chunks = chunks
  }
}
