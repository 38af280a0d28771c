package dev.mosey.node.store;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.table.BooksStore;
import dev.mosey.node.store.table.Commit;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class CommitOrderTest {
  private final List<Commit> written = new ArrayList<>();
  private boolean isQueueFull = true;

  private CompletableFuture<Void> refuseOnceThenWrite(Commit commit) {
    if (isQueueFull) {
      isQueueFull = false;
      return CompletableFuture.failedFuture(StoreException.refused("the queue is full", null));
    }
    written.add(commit);
    return CompletableFuture.completedFuture(null);
  }

  @Test
  void laterCommitDoesNotOvertakeRefusedCommit() {
    InvocationHandler handler =
        (proxy, method, arguments) ->
            method.isDefault()
                ? InvocationHandler.invokeDefault(proxy, method, arguments)
                : refuseOnceThenWrite((Commit) arguments[0]);
    BooksStore store =
        (BooksStore)
            Proxy.newProxyInstance(
                BooksStore.class.getClassLoader(), new Class<?>[] {BooksStore.class}, handler);
    List<Commit> commits = List.of(new Commit(), new Commit());
    store.commitAll(commits);
    assertThat(written).isEqualTo(commits);
  }
}
