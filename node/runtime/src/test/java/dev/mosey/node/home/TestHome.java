package dev.mosey.node.home;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import dev.mosey.node.cluster.Transport;
import dev.mosey.node.config.HomeSettings;
import dev.mosey.node.home.history.JobHistory;
import dev.mosey.node.store.HomeStore;
import dev.mosey.node.store.NodeStore;
import dev.mosey.node.store.StoreFixtures;
import dev.mosey.node.store.blob.BlobReferences;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.journal.StoreSetup;
import dev.mosey.node.store.table.BooksStore;
import dev.mosey.node.user.Users;
import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.lease.LeaseRules;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.WireMessage;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;
import org.apache.pekko.Done;
import org.apache.pekko.actor.BootstrapSetup;
import org.apache.pekko.actor.setup.ActorSystemSetup;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.testkit.typed.javadsl.TestProbe;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.AskPattern;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/**
 * Runs a home actor on a real store, with fake hosts and a scheduler that places every task on one
 * chosen host.
 */
public final class TestHome implements AutoCloseable {
  public static final NodeName ALPHA = StoreFixtures.ALPHA;
  static final Duration TIMEOUT = Duration.ofSeconds(20);

  private static final Config CONFIG =
      ConfigFactory.parseString(
              """
              pekko.actor {
                serializers.mosey-books = "dev.mosey.node.home.journal.BooksSerializer"
                serialization-bindings {
                  "dev.mosey.node.home.journal.BooksRecord" = mosey-books
                  "dev.mosey.node.home.journal.HomeSnapshot" = mosey-books
                }
              }
              pekko.loglevel = WARNING
              pekko.log-dead-letters = off
              pekko.log-dead-letters-during-shutdown = off
              test.journal = ${mosey.journal}
              test.journal.class = "dev.mosey.node.home.HookedJournal"
              """)
          .withFallback(ConfigFactory.load("application-test"));

  static final HomeSettings SETTINGS =
      new HomeSettings(
          10_000,
          512,
          5_000,
          500_000,
          Duration.ofMillis(50),
          Duration.ofMillis(20),
          Duration.ofMillis(100),
          100_000,
          64,
          1_000,
          32 << 20,
          Duration.ofMinutes(1),
          Duration.ZERO,
          Duration.ofDays(1),
          new HomeSettings.Notifications(Duration.ofSeconds(20), 3, Duration.ofMillis(10), 2));

  final HookedJournal.Hook journal = new HookedJournal.Hook();
  public final NodeStore store;
  final ActorTestKit testKit;
  final ActorRef<Home.Command> actor;
  public final AtomicLong skewMillis = new AtomicLong();
  final AtomicLong wallSkewMillis = new AtomicLong();
  private volatile LongSupplier clock = () -> System.nanoTime() / 1_000_000;
  private volatile InstantSource wallClock = InstantSource.system();
  final List<String> fatalErrors = new CopyOnWriteArrayList<>();

  /** If set, fails the reader pool's tasks for Pekko's plugins, which include saving snapshots. */
  volatile boolean failsBackgroundReads;

  /** If set, the store refuses commits, although its last check of the disk found space. */
  volatile boolean isDiskFull;

  /** If set, the store also knows that its disk is full. */
  volatile boolean reportsFullDisk;

  final AtomicLong refusedCommits = new AtomicLong();

  private final HostId self;
  private final Map<NodeName, FakeHost> hosts = new ConcurrentHashMap<>();
  private volatile HostId placementTarget;

  public TestHome(Path directory, String... storeSettings) {
    this(directory, SETTINGS, UnaryOperator.identity(), storeSettings);
  }

  public TestHome(
      Path directory,
      HomeSettings settings,
      UnaryOperator<HomeDependencies> customizer,
      String... storeSettings) {
    this(StoreFixtures.open(directory, storeSettings), settings, customizer);
  }

  /** Starts a home on the given store, which is closed with the home. */
  public TestHome(
      NodeStore store, HomeSettings settings, UnaryOperator<HomeDependencies> customizer) {
    this.store = store;
    self = new HostId(ALPHA, store.directory().identity().session());
    ActorSystem<Void> system =
        ActorSystem.create(
            Behaviors.<Void>empty(),
            "home-test",
            ActorSystemSetup.create(
                BootstrapSetup.create(CONFIG.resolve()),
                new StoreSetup(booksWithInjectedFailures()),
                journal));
    testKit = ActorTestKit.create(system);
    actor = testKit.spawn(Home.create(customizer.apply(createDependencies(settings))), "home");
    actor.tell(new Home.SubscribeToQueue(this::place));
  }

  private BooksStore booksWithInjectedFailures() {
    InvocationHandler handler =
        (_, method, arguments) -> {
          if (reportsFullDisk && method.getName().equals("isOutOfSpace")) {
            return true;
          }
          if (isDiskFull && method.getName().equals("commit")) {
            refusedCommits.incrementAndGet();
            return CompletableFuture.failedFuture(StoreException.full("the test store"));
          }
          if (failsBackgroundReads && method.getName().equals("readAfterWrites")) {
            return CompletableFuture.failedFuture(new IOException("injected read failure"));
          }
          try {
            return method.invoke(store.books(), arguments);
          } catch (InvocationTargetException e) {
            throw e.getCause();
          }
        };
    return (BooksStore)
        Proxy.newProxyInstance(
            BooksStore.class.getClassLoader(), new Class<?>[] {BooksStore.class}, handler);
  }

  private HomeStore homeStore() {
    HomeStore home = store.home();
    return new HomeStore(
        home.name(),
        home.storeId(),
        home.needsNewEpoch(),
        home.fromBackup(),
        home.onEpochRaised(),
        home.requestedBy(),
        booksWithInjectedFailures(),
        home.output(),
        home.blobs(),
        home.guestBlobs(),
        home.settings());
  }

  private HomeDependencies createDependencies(HomeSettings settings) {
    return new HomeDependencies(
        new Transport() {
          @Override
          public HostId self() {
            return self;
          }

          @Override
          public void send(NodeName recipient, WireMessage message) {
            FakeHost host = hosts.get(recipient);
            if (host != null) {
              host.receive(message);
            }
          }
        },
        new HomeDependencies.Storage(
            homeStore(),
            "test.journal",
            store.output(),
            store::reopenHistory,
            store.directory().space(),
            () -> new BlobReferences(Set.of(), Set.of())),
        new HomeDependencies.Peers(
            (sources, blob) ->
                store.blobs().has(blob.sha256())
                    ? CompletableFuture.completedFuture(blob)
                    : CompletableFuture.failedFuture(new IllegalStateException("blob not found")),
            job -> CompletableFuture.completedFuture(Optional.empty()),
            check ->
                CompletableFuture.completedFuture(
                    new BooksCommand.SingletonClaims(
                        check.job(), check.name(), List.of(), Set.of(), Set.of())),
            (processId, user, after) -> CompletableFuture.completedFuture(Optional.empty())),
        settings,
        new HomeDependencies.Rules(BooksLimits.DEFAULTS, LeaseRules.DEFAULTS, SafetyRules.SAFE),
        effect -> {},
        () -> wallClock.instant().plusMillis(wallSkewMillis.get()),
        () -> clock.getAsLong() + skewMillis.get(),
        fatalErrors::add,
        Users.SINGLE_USER);
  }

  /** Stops both clocks, so that only their skews advance them. */
  void stopClock() {
    long now = clock.getAsLong();
    clock = () -> now;
    wallClock = InstantSource.fixed(wallClock.instant());
  }

  void startClock() {
    clock = () -> System.nanoTime() / 1_000_000;
    wallClock = InstantSource.system();
  }

  /**
   * Registers a fake host and sends its first report. The host replaces any earlier one with the
   * same name.
   */
  public FakeHost addHost(String name, long session, boolean exitsImmediately) {
    HostId id = new HostId(NodeName.of(name), session);
    FakeHost host =
        new FakeHost(
            id,
            message -> actor.tell(new Home.Received(new Envelope(id, ALPHA, message))),
            exitsImmediately);
    hosts.put(id.node(), host);
    host.report();
    return host;
  }

  /** Places all runnable tasks on the given host from now on. Null stops placement. */
  public void placeOn(HostId host) {
    placementTarget = host;
    actor.tell(new Home.SharesChanged(Map.of(), Map.of()));
  }

  private void place(Home.Queue queue) {
    HostId target = placementTarget;
    if (target != null && !queue.heads().isEmpty()) {
      actor.tell(
          new Home.InternalCommand(
              new BooksCommand.Place(
                  queue.heads().stream().map(head -> assignAll(head, target)).toList())));
    }
  }

  private static Assignment assignAll(QueueHead head, HostId target) {
    return new Assignment(head.id().number(), head.tasks(), target);
  }

  public BooksId awaitOpen() {
    return join(ask(Home.AwaitOpen::new));
  }

  CompletionStage<BooksReply> executeAsync(BooksCommand command) {
    return ask(replyTo -> new Home.Request(command, replyTo));
  }

  BooksReply execute(BooksCommand command) {
    return join(executeAsync(command));
  }

  public JobId submit(JobSpec spec) {
    return ((BooksReply.Accepted) execute(new BooksCommand.Submit(null, spec, false))).id();
  }

  <T> T read(Function<HomeView, T> query) {
    return join(ask(replyTo -> new Home.Read<>(query, replyTo)));
  }

  Optional<JobView> find(JobId job) {
    return read(view -> view.find(job.number(), ProcessId.SINGLE));
  }

  public String stateOf(JobId job) {
    return find(job).map(JobView::state).orElse("unknown here");
  }

  <T> CompletionStage<T> ask(
      org.apache.pekko.japi.function.Function<ActorRef<T>, Home.Command> messageFactory) {
    return AskPattern.ask(actor, messageFactory, TIMEOUT, testKit.scheduler());
  }

  static <T> T join(CompletionStage<T> stage) {
    return stage.toCompletableFuture().join();
  }

  TestProbe<BooksReply> probe() {
    return testKit.createTestProbe();
  }

  public JobHistory history() {
    return new JobHistory(store.reopenHistory(), ALPHA);
  }

  /** Stops the home gracefully, writing a snapshot. */
  public void stop() {
    Done done = join(ask(Home.Stop::new));
    assert done != null;
  }

  /** Stops the home abruptly. State that is not on disk is lost. */
  @Override
  public void close() {
    testKit.shutdownTestKit();
    store.close();
  }

  public static JobSpec spec(String... command) {
    return spec(null, command);
  }

  public static JobSpec spec(ArraySpec array, String... command) {
    return new JobSpec(
        Kind.COMMAND,
        "a name",
        "ann",
        List.of(command),
        "/tmp",
        Resources.of(1, 100),
        50,
        array,
        null,
        null,
        null,
        null,
        null,
        0,
        1_000,
        10_000,
        0,
        MoveMode.CHECKPOINT,
        NodeLoss.RESTART,
        false,
        List.of(),
        List.of(),
        List.of(),
        0,
        null,
        null);
  }
}
