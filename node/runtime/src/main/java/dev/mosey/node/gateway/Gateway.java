package dev.mosey.node.gateway;

import dev.mosey.node.admission.Admission;
import dev.mosey.node.admission.CopyAdmission;
import dev.mosey.node.admission.HandoverPlanner;
import dev.mosey.node.admission.HandoverSubmissions;
import dev.mosey.node.admission.SoftwareChoice;
import dev.mosey.node.admission.SpecBuilder;
import dev.mosey.node.admission.Submissions;
import dev.mosey.node.admission.SubmitDirectoryCheck;
import dev.mosey.node.admission.SubmitRules;
import dev.mosey.node.admission.Updates;
import dev.mosey.node.cluster.ClusterKey;
import dev.mosey.node.cluster.ClusterLifecycle;
import dev.mosey.node.cluster.Transport;
import dev.mosey.node.config.GatewaySettings;
import dev.mosey.node.config.MultiUserSettings;
import dev.mosey.node.files.JobFiles;
import dev.mosey.node.files.SubmitterFiles;
import dev.mosey.node.files.daemon.ExportPlanner;
import dev.mosey.node.files.daemon.FileService;
import dev.mosey.node.files.daemon.Resumption;
import dev.mosey.node.gateway.auth.KeyApi;
import dev.mosey.node.gateway.doctor.DoctorApi;
import dev.mosey.node.gateway.doctor.FactCollector;
import dev.mosey.node.gateway.events.Events;
import dev.mosey.node.gateway.guests.HostFallback;
import dev.mosey.node.gateway.guests.LocalGuestsApi;
import dev.mosey.node.gateway.handover.HandoverApi;
import dev.mosey.node.gateway.http.HttpServer;
import dev.mosey.node.gateway.jobs.DependencyApi;
import dev.mosey.node.gateway.jobs.DirectoriesApi;
import dev.mosey.node.gateway.jobs.FileAccessExplainer;
import dev.mosey.node.gateway.jobs.HistoryTotalsApi;
import dev.mosey.node.gateway.jobs.JobsApi;
import dev.mosey.node.gateway.jobs.MigrateApi;
import dev.mosey.node.gateway.jobs.MovesApi;
import dev.mosey.node.gateway.jobs.ProcessApi;
import dev.mosey.node.gateway.jobs.RollbackApi;
import dev.mosey.node.gateway.jobs.SharesApi;
import dev.mosey.node.gateway.nodes.DaemonControl;
import dev.mosey.node.gateway.nodes.FeaturesApi;
import dev.mosey.node.gateway.nodes.ForgetNodeApi;
import dev.mosey.node.gateway.nodes.LinksApi;
import dev.mosey.node.gateway.nodes.LoadHistoryApi;
import dev.mosey.node.gateway.nodes.NodeActionsApi;
import dev.mosey.node.gateway.nodes.NodesApi;
import dev.mosey.node.gateway.nodes.PartnersApi;
import dev.mosey.node.gateway.nodes.TunesApi;
import dev.mosey.node.gateway.nodes.WakeApi;
import dev.mosey.node.gateway.number.NumberAllocator;
import dev.mosey.node.gateway.number.NumberDirectory;
import dev.mosey.node.gateway.software.SoftwareApi;
import dev.mosey.node.gateway.submit.SubmitApi;
import dev.mosey.node.gateway.submit.UpdateApi;
import dev.mosey.node.handover.StoredCopies;
import dev.mosey.node.handover.service.HandoverService;
import dev.mosey.node.handover.service.LastHandovers;
import dev.mosey.node.home.TaskInputs;
import dev.mosey.node.home.history.JobHistory;
import dev.mosey.node.home.output.FinishedResults;
import dev.mosey.node.host.GuestDirectories;
import dev.mosey.node.host.LinkProbe;
import dev.mosey.node.power.PowerState;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.HomeReader;
import dev.mosey.node.query.JobNumbers;
import dev.mosey.node.query.NodeActors;
import dev.mosey.node.query.NodeBlobs;
import dev.mosey.node.query.PeerGateways;
import dev.mosey.node.query.RestartNotices;
import dev.mosey.node.query.TaskUsageHistories;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.Route;
import dev.mosey.node.schedule.TaskOutcome;
import dev.mosey.node.snapshot.ClusterSoftware;
import dev.mosey.node.software.SoftwareService;
import dev.mosey.node.store.output.OutputStore;
import dev.mosey.node.stream.AttachedStreams;
import dev.mosey.node.user.Users;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.api.FeaturesView;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Call;
import dev.mosey.protocol.wire.CallAnswer;
import dev.mosey.protocol.wire.Envelope;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.http.javadsl.ServerBinding;

/**
 * Serves the node's HTTP API and the calls from other nodes' gateways. The gateway holds no job
 * state: it queries the local actors, or the gateway of the node that has the data.
 */
public final class Gateway {
  /**
   * The dependencies of the gateway.
   *
   * @param actors this node's actors
   * @param transport sends messages to other nodes
   * @param cluster provides the membership and forgets nodes
   * @param events the event logs
   * @param blobs this node's blobs
   * @param output the stored task output
   * @param history the finished jobs of this home
   * @param hasDiskSpace whether the disk has space for new jobs
   * @param isHome whether this node is a home
   * @param features the features that this node supports
   * @param key the cluster key
   * @param multiUser the multi-user settings
   * @param defaultUser the user for requests that do not name one
   * @param allowedHosts the host names and addresses for which requests are accepted
   * @param settings limits and defaults
   * @param clock the wall clock, e.g. for begin times
   * @param daemon operations on the daemon as a whole
   * @param probe measures image transfer times
   * @param attachedStreams the streams of attached programs
   * @param dataDirectory the node's data directory
   * @param users accesses files with a user's permissions
   * @param isDeputy whether this node stands in for a lost home
   * @param files exports and mounts the files of jobs
   * @param software holds the snapshots of installed software
   */
  public record Dependencies(
      NodeActors actors,
      Transport transport,
      ClusterLifecycle cluster,
      Events events,
      NodeBlobs blobs,
      OutputStore output,
      JobHistory history,
      Supplier<Boolean> hasDiskSpace,
      boolean isHome,
      FeaturesView.OfNode features,
      ClusterKey key,
      MultiUserSettings multiUser,
      String defaultUser,
      Set<String> allowedHosts,
      GatewaySettings settings,
      InstantSource clock,
      DaemonControl daemon,
      LinkProbe probe,
      AttachedStreams attachedStreams,
      Path dataDirectory,
      Users users,
      boolean isDeputy,
      FileService files,
      SoftwareService software,
      PowerState power) {}

  private static final Duration UPKEEP_INTERVAL = Duration.ofSeconds(5);

  private final PeerGateways peerGateways;
  private final ActorQueries queries;
  private final Executor blockingExecutor;

  private final NumberAllocator numberAllocator;
  private final ClusterQueries clusterQueries;
  private final HomeReader reader;
  private final WakeApi wake;
  private final JobsApi jobs;
  private final DependencyApi dependencyApi;
  private final NodesApi nodes;
  private final LinksApi links;
  private final DirectoriesApi directories;
  private final JobFiles jobFiles;
  private final ClusterSoftware software;
  private final HandoverService copies;
  private final LastHandovers lastHandovers;
  private final RollbackApi rollback;
  private final ActorSystem<?> system;
  private final Api api = new Api();
  private final HttpServer server;

  /**
   * Builds the route table without binding the port. {@code blockingExecutor} runs blocking disk
   * I/O.
   */
  public Gateway(ActorSystem<?> system, Dependencies dependencies, Executor blockingExecutor) {
    GatewaySettings settings = dependencies.settings();
    NodeName self = dependencies.transport().self().node();
    this.peerGateways = new PeerGateways(dependencies.transport(), settings.callTimeout());
    this.blockingExecutor = blockingExecutor;

    this.queries = new ActorQueries(system, dependencies.actors(), settings.askTimeout());
    this.clusterQueries = createClusterQueries(self, dependencies);
    this.system = system;
    this.wake = new WakeApi(queries, clusterQueries, dependencies.cluster(), blockingExecutor);
    wake.register(api);
    this.software = registerSoftware(dependencies);
    this.copies = createCopies(dependencies);
    this.lastHandovers = new LastHandovers(dependencies.dataDirectory().resolve("last-handovers"));
    this.reader = createReader(dependencies);
    HistoryTotalsApi historyTotals = new HistoryTotalsApi(reader, clusterQueries, peerGateways);
    this.jobs =
        new JobsApi(
            queries,
            reader,
            clusterQueries,
            historyTotals,
            new FileAccessExplainer(clusterQueries, dependencies.files().mounts()),
            new HostFallback(clusterQueries, api),
            lastHandovers);
    this.numberAllocator = createNumberAllocator(dependencies.dataDirectory());
    JobNumbers numbers = registerNumbers();
    ForgetNodeApi forgetNodeApi =
        new ForgetNodeApi(queries, self, dependencies.cluster(), clusterQueries);
    forgetNodeApi.register(api);
    this.nodes =
        new NodesApi(queries, self, dependencies.features(), clusterQueries, wake::isAsleep);
    this.directories =
        new DirectoriesApi(
            clusterQueries,
            dependencies.users(),
            dependencies.files()::mountCapability,
            dependencies.isDeputy(),
            blockingExecutor);
    directories.register(api);
    this.rollback =
        new RollbackApi(clusterQueries, dependencies.files().exports(), blockingExecutor);
    rollback.register(api);
    this.jobFiles = createJobFiles(dependencies);
    registerAdmissionRoutes(dependencies, numbers);
    jobs.register(api);
    nodes.register(api);
    new NodeActionsApi(
            queries, self, dependencies.daemon(), forgetNodeApi, clusterQueries, blockingExecutor)
        .register(api);
    registerStandaloneApis(dependencies);
    this.links =
        new LinksApi(
            queries,
            clusterQueries,
            self,
            dependencies.probe(),
            settings.links(),
            dependencies.clock(),
            blockingExecutor);
    links.register(api);
    this.dependencyApi = new DependencyApi(queries, reader, clusterQueries, jobs.hostFallback());
    dependencyApi.register(api);

    this.server =
        HttpRoutes.createServer(queries, dependencies, clusterQueries, jobs, api, blockingExecutor);
  }

  /** See {@link RestartNotices#announce}. */
  public void announceRestart(Duration duration) {
    RestartNotices.announce(clusterQueries, duration);
  }

  private ClusterQueries createClusterQueries(NodeName self, Dependencies dependencies) {
    return new ClusterQueries(
        self,
        dependencies.cluster()::view,
        peerGateways,
        home -> queries.queryLoads(view -> view.pendingTasksAt(home)),
        (home, user) -> dependencies.cluster().records().get().wasIdle(home, user));
  }

  private ClusterSoftware registerSoftware(Dependencies dependencies) {
    ClusterSoftware service =
        new ClusterSoftware(
            dependencies.software(),
            queries,
            clusterQueries,
            dependencies.dataDirectory(),
            dependencies.isDeputy(),
            blockingExecutor);
    service.register(api);
    new SoftwareApi(service, clusterQueries).register(api);
    return service;
  }

  private HandoverService createCopies(Dependencies dependencies) {
    return new HandoverService(
        dependencies.dataDirectory(),
        dependencies.files(),
        dependencies.software(),
        dependencies.users(),
        queries,
        clusterQueries,
        blockingExecutor);
  }

  private HomeReader createReader(Dependencies dependencies) {
    return new HomeReader(
        queries,
        dependencies.history(),
        dependencies.output(),
        new TaskInputs(dependencies.blobs().store()),
        software::withNote,
        copies::withState,
        clusterQueries::nodes,
        wake::explainAbsence,
        blockingExecutor);
  }

  private NumberAllocator createNumberAllocator(Path dataDirectory) {
    return new NumberAllocator(
        clusterQueries,
        reader::jobAtOrBelow,
        dataDirectory.resolve("job-numbers"),
        new Random(),
        blockingExecutor);
  }

  private JobNumbers registerNumbers() {
    NumberDirectory directory =
        new NumberDirectory(
            clusterQueries, numberAllocator, reader::jobAtOrBelow, jobs.hostFallback()::findNumber);
    directory.register(api);
    JobNumbers numbers = new JobNumbers(clusterQueries::nodeNames, jobs::find, directory);
    api.setIdResolver(numbers::resolve);
    return numbers;
  }

  /** Runs periodically, so a failed step is simply repeated. */
  private void upkeep() {
    numberAllocator.announce();
    software.upkeep();
    copies.upkeep();
    wake.upkeep();
  }

  /** Registers the APIs that are only reached through the route table. */
  private void registerStandaloneApis(Dependencies dependencies) {
    NodeName self = dependencies.transport().self().node();
    new MigrateApi(queries, self, reader, clusterQueries, dependencies.clock()).register(api);
    new MovesApi(queries, clusterQueries).register(api);
    new SharesApi(queries, clusterQueries).register(api);
    new TunesApi(queries).register(api);
    new LocalGuestsApi(queries, self, dependencies.clock()).register(api);
    new PartnersApi(queries, self).register(api);
    TaskUsageHistories usage =
        new TaskUsageHistories(dependencies.clock(), dependencies.dataDirectory().resolve("usage"));
    new LoadHistoryApi(
            queries, usage, dependencies.clock(), dependencies.dataDirectory(), blockingExecutor)
        .register(api);
    Path guestsDirectory =
        GuestDirectories.root(dependencies.dataDirectory(), dependencies.users());
    new ProcessApi(
            queries,
            reader,
            clusterQueries,
            usage,
            guestsDirectory,
            dependencies.users(),
            dependencies.blobs(),
            blockingExecutor)
        .register(api);
    new FeaturesApi(
            clusterQueries,
            () ->
                CompletableFuture.supplyAsync(
                        () ->
                            FeaturesApi.withMounts(
                                dependencies.features(), dependencies.files().mountCapability()),
                        blockingExecutor)
                    .thenCompose(node -> FeaturesApi.withSleep(node, queries)))
        .register(api);
    FactCollector facts =
        new FactCollector(
            dependencies.power()::isBlockDenied,
            queries,
            dependencies.users(),
            guestsDirectory,
            dependencies.hasDiskSpace(),
            dependencies.files()::mountCapability);
    new DoctorApi(
            clusterQueries, facts, directories.verifier(), dependencies.clock(), blockingExecutor)
        .register(api);
    new KeyApi(
            dependencies.key(),
            api::handle,
            clusterQueries,
            dependencies.settings().keyOverlap(),
            blockingExecutor)
        .register(api);
  }

  private void registerAdmissionRoutes(Dependencies dependencies, JobNumbers numbers) {
    GatewaySettings settings = dependencies.settings();
    Admission admission =
        new Admission(
            queries,
            clusterQueries,
            dependencies.isHome(),
            () -> queries.queryLoads(view -> new Tunes(view.tuneSet())),
            dependencies.blobs(),
            new SubmitDirectoryCheck(
                clusterQueries,
                directories.verifier(),
                dependencies.isHome() ? dependencies.files().planner() : null,
                dependencies.users(),
                settings.files(),
                dependencies.isDeputy()),
            new SoftwareChoice(
                clusterQueries.self(),
                software.ownService(),
                software.announcer()::onSubmitted,
                dependencies.users(),
                dependencies.hasDiskSpace()),
            createCopyAdmission(dependencies),
            blockingExecutor);
    copies.register(api);
    HandoverApi.register(api, copies, jobs, clusterQueries, dependencies.users(), blockingExecutor);
    SubmitRules rules =
        new SubmitRules(
            settings.leaseShort(),
            settings.leaseLong(),
            settings.grace(),
            settings.defaultMoveMode(),
            Tunes.DEFAULTS);
    Submissions submissions =
        new Submissions(
            queries,
            dependencies.isHome(),
            new SpecBuilder(
                clusterQueries.self(), rules, dependencies.blobs(), dependencies.clock()),
            admission,
            new HandoverSubmissions(copies, lastHandovers, blockingExecutor),
            dependencies.blobs(),
            jobs::find,
            numbers,
            clusterQueries,
            blockingExecutor);
    SubmitApi.register(api, submissions);
    submissions.register(api);
    Updates updates =
        new Updates(queries, jobs::find, numbers, clusterQueries, dependencies.clock(), admission);
    new UpdateApi(queries, jobs, clusterQueries, updates).register(api);
  }

  private CopyAdmission createCopyAdmission(Dependencies dependencies) {
    ExportPlanner planner = dependencies.files().planner();
    return new CopyAdmission(
        copies,
        new HandoverPlanner(planner, directories.verifier(), dependencies.users(), clusterQueries),
        planner,
        dependencies.users(),
        queries,
        jobs::find,
        clusterQueries.self());
  }

  private JobFiles createJobFiles(Dependencies dependencies) {
    return new SubmitterFiles(
        clusterQueries.self(),
        directories.verifier(),
        dependencies.files(),
        () -> queries.queryLoads(view -> new Tunes(view.tuneSet()).partners()),
        blockingExecutor);
  }

  /**
   * Asks a task's home to roll the task's files back to a checkpoint. Fails if the home is
   * unreachable or returns an error.
   */
  public CompletableFuture<Resumption.Answer> rollBack(Resumption resumption) {
    return rollback.requestRollback(resumption);
  }

  /** Returns the service that gives this host's tasks access to their files. */
  public JobFiles jobFiles() {
    return jobFiles;
  }

  public StoredCopies copies() {
    return copies.stored();
  }

  public ClusterSoftware software() {
    return software;
  }

  List<Route> routes() {
    return api.routes();
  }

  /**
   * Publishes the API's URL and the identity of the job records in node listings, once both are
   * open.
   */
  public void onOpened(String url, BooksId books) {
    nodes.onOpened(url, books);
    links.scheduleRefresh(system);
    system
        .scheduler()
        .scheduleWithFixedDelay(
            Duration.ZERO, UPKEEP_INTERVAL, this::upkeep, system.executionContext());
  }

  /** Publishes the API's URL after this node's address has changed. */
  public void onUrlChanged(String url, BooksId books) {
    nodes.onOpened(url, books);
  }

  /**
   * Binds the port, and fails if it is in use. {@code tls} is called for each connection; null
   * means plain HTTP.
   */
  public CompletionStage<ServerBinding> bind(String host, int port, Supplier<SSLContext> tls) {
    return server.bind(host, port, tls);
  }

  /** Returns the client through which the local home queries jobs at other homes. */
  public DependencyApi dependencyApi() {
    return dependencyApi;
  }

  /**
   * Fetches the finished result files of a task of this home, excluding those in the image {@code
   * previousImage}.
   */
  public CompletionStage<Optional<FinishedResults.ResultImage>> fetchFinishedResults(
      ProcessId id, String user, Blob previousImage) {
    String path =
        "/jobs/"
            + id
            + "/finished"
            + (previousImage == null ? "" : "?after=" + previousImage.sha256());
    return api.handle(ApiRequest.get(path).withUser(user))
        .thenApply(response ->
            response.status() == 200
                ? Json.parse(response.body(), ProcessApi.FinishedImage.class).toResults()
                : Optional.empty());
  }

  /** Looks up a task's host and finish time. Fails if the task's home does not respond. */
  public CompletionStage<Optional<TaskOutcome>> findOutcome(ProcessId id) {
    return jobs.find(id)
        .thenApply(task ->
            task.map(job ->
                new TaskOutcome(
                    job.host() == null ? null : NodeName.of(job.host()),
                    job.ended() == null ? 0 : job.ended().toEpochMilli())));
  }

  /**
   * Handles a call from another node or the reply to a call from this node. May be called from any
   * thread.
   */
  public void onMessage(Envelope envelope) {
    switch (envelope.message()) {
      case Call call -> {
        ApiRequest request =
            ApiRequest.parse(call.method(), call.path(), call.user(), call.key(), call.body());
        api.handle(request)
            .thenAccept(response -> peerGateways.reply(envelope.from(), call.call(), response));
      }
      case CallAnswer reply -> peerGateways.onReply(reply);
      case Object other ->
          throw new IllegalArgumentException(
              "unexpected message for the gateway: " + other.getClass());
    }
  }
}
