package dev.mosey.node.gateway;

import dev.mosey.node.cluster.ClusterKey;
import dev.mosey.node.cluster.ClusterLifecycle;
import dev.mosey.node.cluster.Transport;
import dev.mosey.node.config.ConfigProblems;
import dev.mosey.node.config.MultiUserSettings;
import dev.mosey.node.files.JobFiles;
import dev.mosey.node.files.Resumption;
import dev.mosey.node.files.SubmitterFiles;
import dev.mosey.node.files.daemon.FileService;
import dev.mosey.node.home.FinishedResults;
import dev.mosey.node.home.Home;
import dev.mosey.node.home.JobHistory;
import dev.mosey.node.host.LinkProbe;
import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.load.LoadMonitor;
import dev.mosey.node.schedule.Scheduler;
import dev.mosey.node.schedule.TaskOutcome;
import dev.mosey.node.store.BlobStore;
import dev.mosey.node.store.OutputStore;
import dev.mosey.node.stream.AttachedStreams;
import dev.mosey.node.stream.BlobFetcher;
import dev.mosey.node.user.Users;
import dev.mosey.policy.home.BooksCommand;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.api.FeaturesView;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Call;
import dev.mosey.protocol.wire.CallAnswer;
import dev.mosey.protocol.wire.Envelope;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.http.javadsl.ServerBinding;

/**
 * The node's HTTP interface, and its ear for other nodes' gateways. It holds no state of the
 * cluster: it asks the actors of its node, and for what is elsewhere the gateway there.
 */
public final class Gateway {
  /**
   * What only the daemon can do: end, and begin another.
   *
   * @param shutDown drains for so long (null: as long as it is set), and ends
   * @param restart hands over to another one; given its address, or null for the same
   * @param foresight what the other one, at that address, will find wrong with its settings; empty
   *     when that can't be known, because it is of another version
   * @param backup copies the stores into a directory that must not exist yet; blocks
   * @param adoption opens the books of a lost node's disk
   */
  public record Daemon(
      Consumer<Duration> shutDown,
      Consumer<String> restart,
      Function<String, Optional<ConfigProblems>> foresight,
      Consumer<Path> backup,
      Adoption adoption) {}

  /** Opens books whose disk has been moved to this machine. */
  @FunctionalInterface
  public interface Adoption {
    /**
     * Returns when the home is up again; blocks.
     *
     * @param directory the lost node's data directory, as it is reached here
     * @return whose books they are
     * @throws dev.mosey.node.store.StoreException in one line, when they can't be opened
     */
    NodeName adopt(Path directory);
  }

  /**
   * The other actors of the node.
   *
   * @param home its books
   * @param scheduler its placement and moves
   * @param loads its loads and tunes
   * @param host what runs there
   */
  public record Actors(
      ActorRef<Home.Command> home,
      ActorRef<Scheduler.Command> scheduler,
      ActorRef<LoadMonitor.Command> loads,
      ActorRef<ProcessHost.Command> host) {}

  /**
   * The blobs of this node.
   *
   * @param here where they are kept
   * @param fetcher brings those of other nodes there
   * @param files how large a directory may be that is carried between nodes
   */
  public record Blobs(BlobStore here, BlobFetcher fetcher, DirectoryImage.Bounds files) {
    boolean has(Blob blob) {
      return here.has(blob.sha256());
    }
  }

  /**
   * What the node hands to its gateway.
   *
   * @param actors of this node
   * @param post to other nodes
   * @param cluster this node's part in it: who belongs to it, and who is forgotten
   * @param events what happens, for those who watch
   * @param blobs this node's
   * @param output this node's
   * @param history of this node's home
   * @param takesNewWork whether its disk has room for new jobs
   * @param keepsBooks whether this node is a home
   * @param features what this node can do
   * @param key the cluster's
   * @param sharing whether several people share the cluster
   * @param owner whose processes these are when a request does not say
   * @param hosts under which names and addresses the interface may be asked
   * @param settings bounds
   * @param clock for begin times
   * @param daemon what only the daemon as a whole can do
   * @param probe measures what images take
   * @param attached the streams of attached programs
   * @param data its data directory
   * @param users whose files it reads
   * @param isDeputy whether this node stands in for a lost home
   * @param files exports and mounts the files of jobs
   */
  public record Parts(
      Actors actors,
      Transport post,
      ClusterLifecycle cluster,
      Events events,
      Blobs blobs,
      OutputStore output,
      JobHistory history,
      Supplier<Boolean> takesNewWork,
      boolean keepsBooks,
      FeaturesView.OfNode features,
      ClusterKey key,
      MultiUserSettings sharing,
      String owner,
      Set<String> hosts,
      GatewaySettings settings,
      InstantSource clock,
      Daemon daemon,
      LinkProbe probe,
      AttachedStreams attached,
      Path data,
      Users users,
      boolean isDeputy,
      FileService files) {}

  private final PeerGateways federation;
  private final ClusterQueries everywhere;
  private final HomeReader reader;
  private final JobsApi jobs;
  private final NodesApi nodes;
  private final LinksApi links;
  private final DirectoriesApi directories;
  private final JobFiles jobFiles;
  private final RollbackApi rollback;
  private final ActorSystem<?> system;
  private final Api api = new Api();
  private final HttpServer server;

  /** Wires the table of requests; binds nothing yet. {@code blocking} runs what waits for disks. */
  public Gateway(ActorSystem<?> system, Parts parts, Executor blocking) {
    GatewaySettings settings = parts.settings();
    NodeName self = parts.post().self().node();
    this.federation = new PeerGateways(parts.post(), settings.callTimeout());
    ActorQueries asking = new ActorQueries(system, parts.actors(), settings.askTimeout());
    this.everywhere =
        new ClusterQueries(
            self,
            parts.cluster()::view,
            federation,
            home -> asking.loads(view -> view.waitingAt(home)));
    this.system = system;
    this.reader = new HomeReader(asking, parts.history(), parts.output(), blocking);
    HistoryTotalsApi sums = new HistoryTotalsApi(reader, everywhere, federation);
    this.jobs =
        new JobsApi(
            asking,
            reader,
            everywhere,
            sums,
            new FileAccessExplainer(everywhere, parts.files().mounts()));
    JobNumbers numbers = new JobNumbers(self, everywhere::names, jobs::find);
    api.naming(numbers::named);
    ForgetNodeApi word = new ForgetNodeApi(asking, self, parts.cluster(), jobs, everywhere);
    word.register(api);
    this.nodes =
        new NodesApi(
            asking,
            new NodesApi.Parts(self, parts.features(), parts.daemon()),
            word,
            everywhere,
            blocking);
    this.directories =
        new DirectoriesApi(
            everywhere, parts.users(), parts.files()::ability, parts.isDeputy(), blocking);
    directories.register(api);
    this.rollback = new RollbackApi(everywhere, parts.files().exports(), blocking);
    rollback.register(api);
    this.jobFiles = jobFiles(parts, asking, blocking);
    submitApi(parts, asking, numbers, blocking).register(api);
    jobs.register(api);
    nodes.register(api);
    new MigrateApi(asking, self, reader, everywhere, parts.clock()).register(api);
    new MovesApi(asking, everywhere).register(api);
    new SharesApi(asking, everywhere).register(api);
    new TunesApi(asking).register(api);
    new PartnersApi(asking, self).register(api);
    TaskUsageHistories usage = new TaskUsageHistories(parts.clock(), parts.data().resolve("usage"));
    new LoadHistoryApi(asking, usage, parts.clock(), parts.data(), blocking).register(api);
    Path guests = ProcessHost.directory(parts.data(), parts.users());
    new ProcessApi(
            asking, reader, everywhere, usage, guests, parts.users(), parts.blobs(), blocking)
        .register(api);
    new FeaturesApi(
            everywhere,
            () ->
                CompletableFuture.supplyAsync(
                    () -> FeaturesApi.withMounts(parts.features(), parts.files().ability()),
                    blocking))
        .register(api);
    new KeyApi(parts.key(), api::handle, everywhere, settings.keyOverlap(), blocking).register(api);
    this.links =
        new LinksApi(
            asking, everywhere, self, parts.probe(), settings.links(), parts.clock(), blocking);
    links.register(api);
    api.on(
        "GET", "local/dependency/*", (request, id) -> dependencyHere(JobId.parse(id.getFirst())));
    describe(blocking);
    this.server = HttpRoutes.of(asking, parts, everywhere, jobs, api, blocking);
  }

  private SubmitApi submitApi(
      Parts parts, ActorQueries asking, JobNumbers numbers, Executor blocking) {
    GatewaySettings settings = parts.settings();
    return new SubmitApi(
        everywhere.self(),
        parts.keepsBooks(),
        new SubmitRules(
            settings.leaseShort(),
            settings.leaseLong(),
            settings.grace(),
            settings.commandsMove(),
            Tunes.DEFAULTS),
        () -> asking.loads(view -> new Tunes(view.tuneSet())),
        parts.blobs(),
        jobs,
        numbers,
        everywhere,
        nodes,
        new SubmitDirectoryCheck(
            everywhere,
            directories.verifier(),
            parts.keepsBooks() ? parts.files().planner() : null,
            parts.users(),
            settings.files(),
            parts.isDeputy()),
        parts.clock(),
        blocking);
  }

  private JobFiles jobFiles(Parts parts, ActorQueries asking, Executor blocking) {
    return new SubmitterFiles(
        everywhere.self(),
        directories.verifier(),
        parts.files(),
        () -> asking.loads(view -> new Tunes(view.tuneSet()).partners()),
        blocking);
  }

  /** Has a task's home roll its files back to a checkpoint. Fails if the home cannot be asked. */
  public CompletableFuture<Resumption.Answer> rollBack(Resumption resumption) {
    return rollback.ask(resumption);
  }

  /** Returns how the tasks of this host reach their files. */
  public JobFiles jobFiles() {
    return jobFiles;
  }

  private void describe(Executor blocking) {
    api.on(
        "GET",
        "openapi.json",
        (request, none) ->
            CompletableFuture.supplyAsync(
                () -> OpenApi.describe(api.entries(), api::parameters), blocking));
  }

  /**
   * The interface is open, at this address, and the books with this identity: lists of nodes say so
   * from now on.
   */
  public void opened(String url, BooksId books) {
    nodes.opened(url, books);
    links.refresh(system);
  }

  /**
   * Binds the port; {@code tls} is asked with each connection, null for plain HTTP. Fails when the
   * port is in use.
   */
  public CompletionStage<ServerBinding> bind(String host, int port, Supplier<SSLContext> tls) {
    return server.bind(host, port, tls);
  }

  /**
   * What became of a job of another home on which one of this home hangs; empty while it has not
   * ended, or when its home does not answer.
   */
  public CompletionStage<Optional<BooksCommand.DependencyEnded>> dependency(JobId job) {
    ApiRequest question = ApiRequest.parse("GET", "/local/dependency/" + job, "", null, null);
    return everywhere
        .pass(job.home(), question, Duration.ZERO)
        .thenApply(
            found ->
                found.status() == 200
                    ? Optional.of(Json.parse(found.body(), BooksCommand.DependencyEnded.class))
                    : Optional.empty());
  }

  /** The results that a process of this home has finished, those in that image left out. */
  public CompletionStage<Optional<FinishedResults.Found>> finished(
      ProcessId id, String user, Blob after) {
    String path = "/jobs/" + id + "/finished" + (after == null ? "" : "?after=" + after.sha256());
    return api.handle(ApiRequest.parse("GET", path, user, null, null))
        .thenApply(
            found ->
                found.status() == 200
                    ? Json.parse(found.body(), ProcessApi.Finished.class).found()
                    : Optional.empty());
  }

  /** Where a process is and whether it has ended; a failure when its home does not answer. */
  public CompletionStage<Optional<TaskOutcome>> fate(ProcessId id) {
    return jobs.find(id)
        .thenApply(
            found ->
                found.map(
                    job ->
                        new TaskOutcome(
                            job.host() == null ? null : NodeName.of(job.host()),
                            job.ended() == null ? 0 : job.ended().toEpochMilli())));
  }

  private CompletableFuture<ApiResponse> dependencyHere(JobId job) {
    return reader
        .dependency(job)
        .thenApply(
            ended ->
                ended
                    .map(ApiResponse::ok)
                    .orElseThrow(
                        () -> new ApiException(409, "not_ended", job + " has not finished", null)));
  }

  /** A call of another node, or the answer to one of ours; may be called by any thread. */
  public void received(Envelope envelope) {
    switch (envelope.message()) {
      case Call call -> {
        ApiRequest request =
            ApiRequest.parse(call.method(), call.path(), call.user(), call.key(), call.body());
        api.handle(request)
            .thenAccept(response -> federation.answer(envelope.from(), call.call(), response));
      }
      case CallAnswer answer -> federation.answered(answer);
      case Object other ->
          throw new IllegalArgumentException(
              "unexpected message for the gateway: " + other.getClass());
    }
  }
}
