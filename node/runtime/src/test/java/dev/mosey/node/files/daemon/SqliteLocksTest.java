package dev.mosey.node.files.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.files.wire.Op;
import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** SQLite's read transactions take few round trips, and still exclude and see other machines. */
@Tag("extended")
class SqliteLocksTest {
  /** Evaluates one expression per line. The connection does not wait for locks. */
  private static final String CLIENT =
      """
      exec python3 -uc 'import sqlite3, sys; from fcntl import *
      db = sqlite3.connect("%s", timeout=0, isolation_level=None)
      def sql(text): return db.execute(text).fetchall()
      for line in sys.stdin:
          try: print(eval(line))
          except (sqlite3.OperationalError, BlockingIOError): print("locked")' 3<>%1$s
      """;

  private static final FaultyLink LINK = new FaultyLink();

  @TempDir static Path root;
  private static TestMount mount;

  @BeforeAll
  static void mount() throws IOException {
    Prerequisites.assumeInstalled("python3");
    mount = new TestMount(root, 1000);
    mount.wrapConnections(LINK::wrap);
  }

  @AfterAll
  static void unmount() throws IOException {
    if (mount != null) {
      mount.close();
    }
  }

  private static String ask(Process client, String line) throws IOException {
    client.outputWriter().append(line).append('\n').flush();
    return client.inputReader().readLine();
  }

  private static Process createDatabase(String name) throws IOException {
    Process home = mount.startAtHome(CLIENT.formatted(name));
    ask(home, "sql('pragma synchronous = off'), sql('create table t as select 0 as x')");
    return home;
  }

  @Test
  void lookupsInAnUnchangedDatabaseSendOnlyLockAndUnlock() throws IOException {
    createDatabase("unchanged");
    TestMount.Task task = mount.start("beta", CLIENT.formatted("unchanged"));
    assertThat(task.ask("sql('select x from t')")).isEqualTo("[(0,)]");
    int reads = LINK.requestCount(Op.READ);
    int locks = LINK.requestCount(Op.LOCK);

    assertThat(task.ask("len([sql('select x from t') for _ in range(200)])")).isEqualTo("200");

    assertThat(LINK.requestCount(Op.READ)).isEqualTo(reads);
    // A tick within a transaction adds a request.
    assertThat(LINK.requestCount(Op.LOCK) - locks).isBetween(400, 799);
  }

  @Test
  void writerIsExcludedOnlyDuringTransactions() throws IOException {
    Process home = createDatabase("turns");
    TestMount.Task task = mount.start("beta", CLIENT.formatted("turns"));
    for (int round = 0; round < 100; round++) {
      assertThat(task.ask("sql('begin') + sql('select x from t')")).isEqualTo("[(" + round + ",)]");
      assertThat(ask(home, "sql('update t set x = -1')")).isEqualTo("locked");
      assertThat(task.ask("sql('commit')")).isEqualTo("[]");
      assertThat(ask(home, "sql('update t set x = x + 1')")).isEqualTo("[]");
    }
  }

  @Test
  void otherProgramKeepsOnlyTheByteThatItLocked() throws IOException {
    Files.createFile(mount.file("records"));
    Process home = mount.startAtHome(CLIENT.formatted("records"));
    TestMount.Task task = mount.start("beta", CLIENT.formatted("records"));

    assertThat(task.ask("lockf(3, LOCK_SH | LOCK_NB, 1, 1 << 30)")).isEqualTo("None");

    assertThat(ask(home, "lockf(3, LOCK_EX, 0, (1 << 30) + 1)")).isEqualTo("None");
    assertThat(ask(home, "lockf(3, LOCK_EX | LOCK_NB, 1, 1 << 30)")).isEqualTo("locked");
    assertThat(task.ask("lockf(3, LOCK_SH | LOCK_NB, 510, (1 << 30) + 2)")).isEqualTo("locked");
  }
}
