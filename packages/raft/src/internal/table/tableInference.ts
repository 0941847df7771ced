/** The types with which `Table.ts` infers the names, keys and bounds of indexes from their functions. */
import type { IndexKey, Instant } from "./indexKey.ts"

export type Declaration<K, V> =
  | ((row: V, key: K) => IndexKey<Instant> | undefined)
  | { readonly keys: (row: V, key: K) => ReadonlyArray<IndexKey<Instant>> | undefined }

export type DeclaredKey<D> = D extends (...args: never) => infer A ? NonNullable<A>
  : D extends { readonly keys: (...args: never) => ReadonlyArray<infer A> | undefined } ? A
  : never

export type ReturningKeys<F> = {
  [N in keyof F]: F[N] extends ((...args: never) => infer A) | { readonly keys: (...args: never) => infer A }
    ? [A] extends [void] ? "this index function never returns a key" : unknown
    : unknown
}

type DateAs<A, T> = A extends Instant ? T : A

/** An index key whose dates have the type `T`, followed by a primary key. */
export type Position<K, Parts, T> = Parts extends IndexKey ? readonly [...Parts, K]
  : Parts extends IndexKey<Instant> ? readonly [...{ [At in keyof Parts]: DateAs<Parts[At], T> }, K]
  : never

export type Prefix<A> = A extends readonly [...infer Rest, unknown] ? A | Prefix<readonly [...Rest]> : A | readonly []

export type WithoutUnique<U> = [U] extends [never] ? unknown
  : "this table has a unique index, so use trySet or tryModify"

/** In a nested call, TypeScript first checks the other arguments, while `I` is still unknown. They must pass then. */
export type IndexName<I> = unknown extends I ? string : keyof I

export type KeyIn<I, N> = N extends keyof I ? I[N] : IndexKey

export type Time = number | Instant

/** Where the index `N` has a date, a bound may have any kind of time. */
export type Bound<K, I, N> = Position<K, N extends keyof I ? I[N] : IndexKey<Instant>, Time>

/** The names of the indexes whose key starts with a time. */
export type TimeIndex<I> = unknown extends I ? string
  : { [N in keyof I]: I[N] extends readonly [Time, ...Array<unknown>] ? N : never }[keyof I] & string
