/**
 * The `Table` class: a `SortedMap` that keeps indexes over its values.
 *
 * Snapshots, hashes and `Equal` see only the map. The indexes depend on nothing but its entries, so a member that
 * rebuilds them agrees with one that has updated them.
 */
import type * as SchemaAST from "effect/SchemaAST"
import * as PackageCopies from "../../shared/PackageCopies.ts"
import { withoutPauses } from "../primitives/withoutPauses.ts"
import * as Btree from "./btree.ts"
import * as BulkLoad from "./bulkLoad.ts"
import * as IndexSet from "./indexSet.ts"
import { isSame, type Key, membershipOf } from "./keyOrder.ts"
import { type Constraint, type KeySchema, schemaOf, SortedMap, withCopies } from "./sortedMap.ts"
import { build, type Index, positionsOf, type Tree } from "./tableIndex.ts"
import { sharesRows } from "./validation.ts"

/** Removing one row costs about as much as copying this many. */
const removalCost = 24

type Indexed<K> = IndexSet.IndexSet<K>

/** An immutable `SortedMap` with indexes. `I` has the key type of each index, and `U` names the unique ones. */
export class Table<K extends Key, out V, out I, out U = never> extends SortedMap<K, V> {
  static {
    PackageCopies.shareClass(this, "Table")
  }

  declare readonly "~indexes": readonly [I, U]
  /** @internal */
  readonly indexes: ReadonlyArray<Index>
  /** Built on first use, because a schema also creates tables of encoded rows. */
  #indexed: Indexed<K> | undefined

  /** @internal */
  constructor(root: Btree.Node<K, V>, indexes: ReadonlyArray<Index>, indexed?: Indexed<K>, source?: object) {
    super(root, source)
    this.indexes = indexes
    this.#indexed = indexed
  }

  /**
   * Returns a new table with the same rows, apart from `copies`; see `withCopies`. It visits no other row.
   *
   * @internal
   */
  static of<K extends Key, V, I, U>(
    map: SortedMap<K, V>,
    indexes: ReadonlyArray<Index>,
    copies: ReadonlyArray<readonly [K, V]> = []
  ): Table<K, V, I, U> {
    // The private field of a table from another copy of this package is inaccessible.
    const isReusable = map instanceof Table && #indexed in map && map.indexes === indexes
    const { root } = copies.length === 0 ? map : withCopies(map, copies)
    return new Table(root, indexes, isReusable ? map.#indexed && map.#indexedWith(copies) : undefined, map)
  }

  /** @internal */
  *buildIndexes(): BulkLoad.Steps<IndexSet.Trees<K>> {
    this.#indexed = yield* IndexSet.build(this.indexes, this)
    return this.#indexed.trees
  }

  /** @internal */
  indexed(): IndexSet.Trees<K> {
    return this.#usable()?.trees ?? withoutPauses(this.buildIndexes())
  }

  /**
   * Returns the indexes of an earlier version, without rebuilding them for the rows that were mutated since.
   *
   * @internal
   */
  static lastIndexed<K extends Key, V, I, U>(table: Table<K, V, I, U>): IndexSet.Trees<K> {
    return (#indexed in table ? table.#indexed?.trees : undefined) ?? table.indexed()
  }

  #usable(): Indexed<K> | undefined {
    return this.#indexed?.lineage.isStale === false ? this.#indexed : undefined
  }

  #placementOf(key: K, row: V): IndexSet.Placement {
    return this.indexes.map((index) => positionsOf(index, key, row))
  }

  /**
   * Returns the tree of one index. If no handler has used the indexes yet, it builds a temporary tree in steps.
   *
   * @internal
   */
  static *treeOf<K extends Key, V, I, U>(table: Table<K, V, I, U>, index: Index): BulkLoad.Steps<Tree<K>> {
    const indexed = #indexed in table ? table.#usable()?.trees : undefined
    return indexed?.find((each) => each.index === index)?.tree ?? (yield* build(index, table))
  }

  /** @internal */
  with(key: K, row: V): Table<K, V, I, U> {
    // The index functions run even before the first use, so that they throw at the same call on every member.
    return this.#update(Btree.set(this.root, key, row), key, this.#placementOf(key, row))
  }

  /** A schema never fails because of an index function. If one throws, it throws again on the table's next use. */
  #indexedWith(entries: ReadonlyArray<readonly [K, V]>): Indexed<K> | undefined {
    try {
      return entries.reduce<Table<K, V, I, U>>((table, [key, row]) => table.with(key, row), this).#indexed
    } catch {
      return undefined
    }
  }

  /** @internal */
  without(key: K): Table<K, V, I, U> {
    return this.#update(Btree.remove(this.root, key), key, undefined)
  }

  #update(root: Btree.Node<K, V>, key: K, to: IndexSet.Placement | undefined): Table<K, V, I, U> {
    let indexed = this.#usable()
    const old = root.size > this.size || indexed === undefined ? undefined : Btree.find(this.root, key)
    const from = old && this.#placementOf(old[0], old[1])
    const previous = this.#indexed
    if (indexed && old && from && IndexSet.detectMutation(indexed, key, from)) {
      const isPure = isSame(from, this.#placementOf(old[0], old[1]))
      // Log entries from before rows were shared must replay as they ran.
      if (isPure && sharesRows()) indexed = this.#indexed = IndexSet.repair(indexed, old[0], from)
    }
    if (root !== this.root) return new Table(root, this.indexes, indexed && IndexSet.move(indexed, key, from, to), this)
    // Watches and `due` notice a mutated row only in a new table.
    return indexed === previous || to === undefined ? this : new Table(root, this.indexes, indexed, this)
  }

  /**
   * Removes the rows with these distinct keys. That never takes longer than one scan of the table.
   *
   * @internal
   */
  withoutAll(keys: ReadonlyArray<K>): Table<K, V, I, U> {
    if (keys.length * removalCost <= this.size) {
      return keys.reduce<Table<K, V, I, U>>((rest, key) => rest.without(key), this)
    }
    if (keys.length === this.size) return new Table(new Btree.Leaf<K, V>([], []), this.indexes)
    const isRemoved = membershipOf(keys)
    const root = BulkLoad.filter(this.root, (key) => !isRemoved(key))
    const indexed = this.#usable()
    return new Table(root, this.indexes, indexed && IndexSet.withoutAll(indexed, keys, isRemoved, root), this)
  }
}

const annotation = "effect-raft/indexes"

/** The indexes of a table's schema; undefined for any other schema. */
export const indexesOf = ({ annotations }: SchemaAST.AST): ReadonlyArray<Index> | undefined => {
  const found = annotations?.[annotation]
  return Array.isArray(found) ? found : undefined
}

/** Apart from one annotation, it is the schema of a `SortedMap`, so an index changes no fingerprint. */
export const schema = <K extends KeySchema, V extends Constraint, I, U>(
  key: K,
  row: V,
  indexes: ReadonlyArray<Index>
) =>
  schemaOf<Table<K["Type"], V["Type"], I, U>, Table<K["Encoded"], V["Encoded"], I, U>, K, V>(key, row, {
    is: (value) => value instanceof Table,
    of: (map, copies) => Table.of(map, indexes, copies),
    annotations: { expected: "Table", [annotation]: indexes }
  })
