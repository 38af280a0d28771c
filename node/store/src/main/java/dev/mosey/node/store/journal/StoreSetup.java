package dev.mosey.node.store.journal;

import dev.mosey.node.store.table.BooksStore;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.actor.setup.Setup;

/**
 * Passes an already opened store to the persistence plugins: {@code
 * ActorSystemSetup.create(BootstrapSetup.create(config), new StoreSetup(store))}. The actor system
 * does not close the store.
 */
public final class StoreSetup extends Setup {
  private final BooksStore store;

  public StoreSetup(BooksStore store) {
    this.store = store;
  }

  static BooksStore storeOf(ActorSystem system) {
    return system
        .settings()
        .setup()
        .get(StoreSetup.class)
        .orElseThrow(() ->
            new IllegalStateException(
                "the actor system was created without a StoreSetup, which mosey.journal"
                    + " requires"))
        .store;
  }
}
