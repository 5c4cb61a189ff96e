//! The table of a node's HTTP endpoints. A new endpoint needs a row here, and its handler.
//!
//! ```text
//! name(variables): AccessLevel METHOD "/path/{variable}" => handler,
//!     "English summary" "中文摘要", parameters and types;
//! ```
//!
//! The table is a macro because its readers are in different layers. Each takes only its own
//! columns, and names in a column are resolved where that column is read:
//!
//! | reader | columns |
//! |---|---|
//! | `paths` in this crate | name, variables and path |
//! | `endpoints` in `medveil-api` | access level, method, path and summaries |
//! | `router` in `medveil-api` | method and handler |
//! | `openapi::operations` in `medveil-api` | parameters and types |

/// Calls the macro `$reader` with all rows.
#[macro_export]
macro_rules! endpoint_table { ($reader:ident) => { $reader! {
    liveness(): Public GET "/healthz" => health::live,
        "the process lives" "进程存活", Op::json::<Liveness>().without_query();
    readiness(): Public GET "/readyz" => health::ready,
        "readiness, with the reasons if the node is not ready" "节点是否跟随链及原因",
        Op::json::<Readiness>().without_query();
    metrics(): Public GET "/metrics" => metrics::get,
        "figures for Prometheus" "Prometheus 指标", Op::text(OPEN_METRICS).without_query();
    status(): Public GET "/api/v1/status" => status::get,
        "node status: height, validators, peers and queue" "节点状态", Op::json::<NodeStatus>();
    genesis(): Public GET "/api/v1/genesis" => status::genesis,
        "the genesis file" "创世文件", Op::text("text/plain; charset=utf-8");
    session_challenges(): Public POST "/api/v1/sessions/challenges" => sign_in::challenge,
        "a challenge to sign, for a session" "获取登录挑战值",
        Op::json::<SessionChallenge>().without_query();
    sessions(): Public POST "/api/v1/sessions" => sign_in::begin,
        "begins a session for the account that has signed a challenge" "以签名的挑战值登录",
        Op::json::<Session>().takes::<SignIn>().without_query();
    session_enrolments(): Public POST "/api/v1/sessions/enrolments" => sign_in::enrol,
        "signs in a patient who is enrolling a passkey" "患者开通通行密钥时登录",
        Op::json::<Session>().takes::<EnrolmentSignIn>().without_query();
    current_session(): Public GET "/api/v1/sessions/current" => sign_in::current,
        "who the visitor is, and in which roles" "当前登录的账户及角色",
        Op::json::<Visitor>().without_query();
    delete_current_session(): Public DELETE "/api/v1/sessions/current" => sign_in::end,
        "ends the session" "退出登录", Op::json::<Empty>().without_query();
    post_transactions(): Public POST "/api/v1/transactions" => submit::post,
        "submits one transaction (JSON) or up to 4,096 (binary)" "提交交易",
        Op::json::<Included>().or::<BatchResults>(200).or::<Waiting>(202).with(&["wait"])
            .takes::<Submission>().takes_bytes(BATCH).repeatable();
    transactions(): Own GET "/api/v1/transactions" => transactions::list,
        "transactions" "交易列表",
        Op::list::<Transaction>(PLACES).with(&["account", "action", "outcome"]);
    transaction(id): Account GET "/api/v1/transactions/{id}" => transactions::get,
        "a transaction with its outcome and events" "单笔交易及结果",
        Op::provable::<Transaction>().or::<Waiting>(200).with(&["wait"]);
    blocks(): Account GET "/api/v1/blocks" => blocks::list,
        "blocks" "区块列表", Op::list::<BlockSummary>(&["from", "to", "limit", "cursor"]);
    block(height): Account GET "/api/v1/blocks/{height}" => blocks::get,
        "a block with the ids of its transactions" "单个区块", Op::provable::<Block>();
    events(): Own GET "/api/v1/events" => events::list,
        "events; live ones as text/event-stream" "事件列表与实时事件流",
        Op::list::<Event>(PLACES).with(&["kind", "object", "account", "about"]);
    event(height, index): Own GET "/api/v1/events/{height}/{index}" => events::get,
        "an event" "单个事件", Op::provable::<Event>();
    members(): Public GET "/api/v1/members" => objects::members,
        "organisations" "成员机构列表", Op::list::<Record<Organisation>>(LIST);
    member(id): Public GET "/api/v1/members/{id}" => objects::member,
        "an organisation" "单个机构", Op::record::<Organisation>().id(Id::Name);
    accounts(): Own GET "/api/v1/accounts" => objects::accounts,
        "accounts" "账户列表", Op::list::<Record<Account>>(LIST);
    account(id): Own GET "/api/v1/accounts/{id}" => objects::account,
        "an account and its next nonce" "单个账户及下一序号", Op::versioned::<AccountRecord>();
    datasets(): Public GET "/api/v1/datasets" => objects::datasets,
        "registered datasets" "已登记数据集列表", Op::list::<Record<Dataset>>(LIST);
    dataset(id): Public GET "/api/v1/datasets/{id}" => by_id::<Dataset>,
        "a dataset's fingerprint" "单个数据集指纹", Op::record::<Dataset>();
    sources(): Supervisor GET "/api/v1/sources" => sources::list,
        "this node's data sources and their errors" "本节点各数据集的数据源及故障",
        Op::list::<Source>(&[]);
    consents(): Own GET "/api/v1/consents" => objects::consents,
        "consents" "同意列表", Op::list::<Record<Consent>>(LIST);
    consent(id): Own GET "/api/v1/consents/{id}" => by_id::<Consent>,
        "a consent" "单项同意", Op::record::<Consent>();
    contracts(): Public GET "/api/v1/contracts" => objects::contracts,
        "contracts" "数据合同列表", Op::list::<ListedContract>(LIST);
    contract(id): Public GET "/api/v1/contracts/{id}" => by_id::<Contract>,
        "a contract" "单个数据合同", Op::record::<Contract>();
    contract_view(id): Public GET "/api/v1/contracts/{id}/view" => views::contract,
        "a contract's stage, and what an account may do" "合同的当前状态及账户可执行的操作",
        Op::json::<View>().with(VIEW);
    request_view(id): Concerned GET "/api/v1/requests/{id}/view" => views::request,
        "a request's stage, and what an account may do" "申请的当前状态及账户可执行的操作",
        Op::json::<View>().with(VIEW);
    release_view(id): Concerned GET "/api/v1/releases/{id}/view" => views::release,
        "a release's stage, and what an account may do" "发布包的当前状态及账户可执行的操作",
        Op::json::<View>().with(VIEW);
    contract_title(id): Public GET "/api/v1/contracts/{id}/title" => contracts::title,
        "a contract's title" "合同名称", Op::json::<ContractTitle>();
    contract_assumptions(id): Public GET "/api/v1/contracts/{id}/assumptions"
        => by_id::<Assumptions>,
        "the knowledge and controls that a contract assumes of its recipients"
        "合同假定的接收方背景知识与安全控制",
        Op::record::<Assumptions>();
    contract_plan(id): Member GET "/api/v1/contracts/{id}/plan" => contracts::plan,
        "a contract's plan" "合同的去标识化方案", Op::json::<ContractPlan>();
    dataset_plan(id): Supervisor GET "/api/v1/datasets/{id}/plan" => contracts::settled_plan,
        "the plan settled for it; for the node's own staff" "为数据集选定的方案，仅限本院员工",
        Op::json::<ContractPlan>();
    post_plan(id): Supervisor POST "/api/v1/plans/{id}" => contracts::store_plan,
        "stores a plan; for the node's own staff" "保存方案，仅限本院员工",
        Op::json::<Empty>().takes::<ContractPlan>();
    requests(): Member GET "/api/v1/requests" => objects::requests,
        "requests for data" "数据申请列表", Op::list::<RequestRecord>(REQUESTS);
    request(id): Concerned GET "/api/v1/requests/{id}" => objects::request,
        "a request with its decisions" "单项数据申请及裁决", Op::versioned::<RequestRecord>();
    request_project(id): Member GET "/api/v1/requests/{id}/project" => by_id::<Project>,
        "a project's team, schedule and renewal, once one of them has changed"
        "项目的成员、定期交付与续期（首次变更后可查）",
        Op::record::<Project>();
    contract_hosting(id): Public GET "/api/v1/contracts/{id}/hosting" => by_id::<Hosting>,
        "the host, runner and reviewers of a hosted contract" "托管合同的托管方、运行账户和审核人",
        Op::record::<Hosting>();
    contract_extension(id): Public GET "/api/v1/contracts/{id}/extension"
        => by_id::<TermExtension>,
        "the latest extension of a contract, and who has yet to agree"
        "合同最近的延期及待同意的机构",
        Op::record::<TermExtension>();
    request_hosting(id): Concerned GET "/api/v1/requests/{id}/hosting" => hosting::project,
        "a hosted project, and how often its data were used" "托管项目及其数据的使用次数",
        Op::json::<HostedProject>();
    transaction_run(id): Member GET "/api/v1/transactions/{id}/run" => by_id::<ScriptRun>,
        "the run that a transaction has started, with its approvals" "该交易启动的运行及其批准记录",
        Op::record::<ScriptRun>();
    request_runner(id): Member POST "/api/v1/requests/{id}/runner" => hosting::ask,
        "asks a hosted project's runner; its team and reviewers only"
        "向托管项目的运行程序发出请求；仅限项目组和审核人",
        Op::json::<RunnerMessage>().takes::<RunnerMessage>();
    runner_calls(): Member POST "/api/v1/runner/calls" => hosting::calls,
        "waits for the next question to the caller's runner" "等待发给本账户运行程序的下一个请求",
        Op::list::<RunnerCall>(&[]).takes::<Empty>();
    runner_replies(): Member POST "/api/v1/runner/replies" => hosting::answer,
        "answers such a question" "答复该请求", Op::json::<Empty>().takes::<RunnerReply>();
    runner_report(): Member POST "/api/v1/runner/report" => hosting::report,
        "reports the runs that wait for a person" "报告等待人员处理的运行",
        Op::json::<Empty>().takes::<RunnerReport>();
    release_deliveries(id): Member GET "/api/v1/releases/{id}/deliveries" => by_id::<Deliveries>,
        "the changes of a release's latest delivery, and the open deletions"
        "最近一次交付的变更及待确认的删除",
        Op::record::<Deliveries>();
    release_deletions(id): Member GET "/api/v1/releases/{id}/deletions" => deletions::get,
        "the patients to delete, also when the release cannot be fetched; its recipient only"
        "须删除的患者，发布包无法获取时也可读取；仅限接收方", Op::json::<DeletionList>();
    release_deletions_file(id): Member GET "/api/v1/releases/{id}/deletions/file"
        => deletions::file,
        "their pseudonyms, one on each line" "须删除患者的假名，每行一个", Op::text(LIST_FILE);
    forecasts(): Member POST "/api/v1/forecasts" => forecasts::post,
        "a dry run of a data request" "预测账本对数据申请的裁决",
        Op::json::<Forecast>().takes::<ForecastRequest>();
    releases(): Concerned GET "/api/v1/releases" => objects::releases,
        "releases" "数据发布列表", Op::list::<ListedRelease>(LIST);
    release(id): Concerned GET "/api/v1/releases/{id}" => by_id::<Release>,
        "a release" "单次数据发布", Op::record::<Release>();
    jobs(): Member GET "/api/v1/jobs" => jobs::list,
        "federated queries" "联合计算任务列表", Op::list::<Record<Job>>(PLACES);
    member_jobs(id): Concerned GET "/api/v1/members/{id}/jobs" => jobs::joined,
        "the jobs that a hospital has joined, once for each attempt"
        "医院参与过的联合计算任务，每次尝试列出一次",
        Op::list::<Record<Job>>(&["from", "to", "limit", "cursor-place"]).id(Id::Name);
    job(id): Concerned GET "/api/v1/jobs/{id}" => by_id::<Job>,
        "a job: its rules, hospitals, round and end" "单项联合计算任务", Op::record::<Job>();
    job_question(id): Member GET "/api/v1/jobs/{id}/question" => by_id::<JobQuestion>,
        "a job's query" "联合计算任务的问题", Op::record::<JobQuestion>();
    job_answer(id): Member GET "/api/v1/jobs/{id}/answer" => jobs::answer,
        "its answer, sealed to the requester" "任务结果，仅申请方可解封",
        Op::bytes(SEALED).without_query();
    job_review(id): Supervisor GET "/api/v1/jobs/{id}/review" => job_reviews::held,
        "its held answer with the reasons, for accounts of the node's own hospital"
        "待审核的结果及原因，仅限节点所属医院的账户",
        Op::json::<HeldAnswer>();
    job_reviews(): Member GET "/api/v1/job-reviews" => job_reviews::list,
        "jobs whose answers have been held, once for each review" "结果曾被暂扣待审的任务",
        Op::list::<Record<Job>>(&["from", "to", "limit", "cursor-place"]);
    overview(): Supervisor GET "/api/v1/overview" => overview::get,
        "flows between members, monthly counts and overdue deletions" "数据流向与月度统计",
        Op::json::<Overview>().with(&["party", "month"]);
    overview_events(): Supervisor GET "/api/v1/overview/events" => overview::events,
        "the events that a figure of the overview counts" "总览中某项数字对应的事件",
        Op::list::<CountedEvent>(&["activity", "party", "sender", "recipient"])
            .with(&["month", "limit", "cursor"]);
    small_selections(): Supervisor GET "/api/v1/small-selections" => job_reviews::small,
        "queries to this node's hospital that selected too few patients, by recipient"
        "向本院提出且选中患者过少的问题，按接收方列出",
        Op::list::<SmallSelections>(&[]);
    recipients(): Supervisor GET "/api/v1/recipients" => recipients::list,
        "what each recipient has of this node's datasets, with the combined risk"
        "各接收方已获得的本院数据及合并风险",
        Op::list::<RecipientAccount>(&["organisation"]);
    accesses(): Member GET "/api/v1/accesses" => objects::accesses,
        "requests for access to a record" "访问申请列表", Op::list::<Record<Access>>(LIST);
    access(id): Member GET "/api/v1/accesses/{id}" => by_id::<Access>,
        "a request for access" "单项访问申请", Op::record::<Access>();
    release_download_keys(id): Member POST "/api/v1/releases/{id}/download-keys" => downloads::keys,
        "one-time keys for a download; the applicant or the project's team only"
        "生成下载用的一次性密钥，仅限申请人或项目组",
        Op::json::<DownloadKeys>();
    access_zip(id): Member GET "/api/v1/accesses/{id}/zip" => downloads::zip,
        "the decrypted release; only for the account of the access"
        "下载解密后的发布包，仅限获得该访问的账户",
        Op::text(ZIP);
    access_view(id): Member GET "/api/v1/accesses/{id}/view" => downloads::view,
        "a view-only release, for the screen; only for the account of the access"
        "在屏幕上查看“仅供查看”的发布包，仅限获得该访问的账户",
        Op::json::<care::ViewedRelease>();
    answer_keys(): Member POST "/api/v1/answer-keys" => answers::key,
        "a key with which this node can decrypt your job's answer" "获取本节点代管的查询结果公钥",
        Op::json::<AnswerKey>().takes::<AnswerKeyRequest>();
    job_result(id): Member GET "/api/v1/jobs/{id}/result" => answers::result,
        "the decrypted answer; the applicant only" "解密后的查询结果，仅限申请人",
        Op::json::<Map<String, Value>>().with(&["answer-format", "answer-lang"]);
    request_counts(id): Member GET "/api/v1/requests/{id}/counts" => cohort_counts::list,
        "feasibility counts; parties only" "可行性计数，仅限当事机构", Op::list::<CohortCount>(&[]);
    request_previews(id): Member GET "/api/v1/requests/{id}/previews" => previews::of_request,
        "previews of its releases; committee and owners only" "发布预览，仅限委员会和数据方",
        Op::json::<Previews>();
    release_statement(id): Member GET "/api/v1/releases/{id}/statement" => statements::get,
        "its verdict and all that left; parties and regulators only"
        "发布包的结论与全部内容清单，仅限当事机构和监管方", Op::json::<ReleaseStatement>();
    previews(): Supervisor POST "/api/v1/previews" => previews::of_terms,
        "tries a contract's terms; for the node's own staff" "试运行合同条款，仅限本院员工",
        Op::json::<Previews>().takes::<DraftContract>();
    challenges(): Member GET "/api/v1/challenges" => objects::challenges,
        "audit challenges" "审计质询列表", Op::list::<Record<Challenge>>(LIST);
    challenge(id): Member GET "/api/v1/challenges/{id}" => by_id::<Challenge>,
        "a challenge with its answers" "单项审计质询及答复", Op::record::<Challenge>();
    incidents(): Member GET "/api/v1/incidents" => objects::incidents,
        "incidents" "安全事件列表", Op::list::<Record<Incident>>(LIST);
    incident(id): Member GET "/api/v1/incidents/{id}" => by_id::<Incident>,
        "an incident" "单个安全事件", Op::record::<Incident>();
    cases(): Member GET "/api/v1/cases" => cases::list,
        "your organisation's incident statements" "本机构的事件陈述", Op::list::<CaseFile>(&[]);
    post_cases(): Member POST "/api/v1/cases" => cases::post,
        "stores or revises a statement" "保存或修订事件陈述",
        Op::json::<CaseFile>().takes::<CaseRevision>();
    case(id): Member GET "/api/v1/cases/{id}" => cases::get,
        "a statement with its revisions" "单份事件陈述及修订记录", Op::json::<CaseFile>();
    release_patients(id): Watch GET "/api/v1/releases/{id}/patients" => cases::patients,
        "the patients of a version (default 1), for the owner's administrators after notifying them"
        "某版本（默认第 1 版）的患者名单，仅限数据方管理员在通知患者后读取",
        Op::json::<BTreeMap<String, Option<medveil_ledger::AccountId>>>().with(&["version"]);
    record_number(id): Watch GET "/api/v1/patients/{id}/record-number" => cases::record_number,
        "a referred patient's record number, for the hospital's administrators after notifying them"
        "转诊患者的病案号，仅限本院管理员在通知患者后读取", Op::json::<String>();
    duties(): Member GET "/api/v1/duties" => duties::list,
        "your open duties, with a session" "本人的待办事项（须登录）", Op::list::<Duty>(&[]);
    owed_deletions(): Member GET "/api/v1/duties/owed" => duties::owed,
        "deletions and destructions that recipients owe your organisation, with a session"
        "接收方应为本机构完成的删除和销毁（须登录）",
        Op::list::<Duty>(&[]);
    backups(): Watch GET "/api/v1/backups" => backups::list,
        "recent backups, for the node's own member" "本节点的近期备份", Op::list::<Backup>(&[]);
    staff(): Member GET "/api/v1/staff" => staff::list_in_session,
        "staff accounts, with a session" "员工账户（须登录）",
        Op::list::<StaffAccount>(&["organisation"]);
    post_staff_account(id): Member POST "/api/v1/staff/{id}" => staff::post,
        "records an account's holder, with an administrator's session" "管理员登录后登记账户持有人",
        Op::json::<Empty>().takes::<Person>();
    alerts(): Watch GET "/api/v1/alerts" => alerts::list,
        "this node's misuse alerts" "本节点的预警列表",
        Op::list::<Alert>(&["alert-status", "rule", "alert-about", "limit", "cursor"]);
    alert(id): Watch GET "/api/v1/alerts/{id}" => alerts::get,
        "an alert with its events" "单项预警及相关事件", Op::json::<AlertDetail>();
    alert_acknowledge(id): Watch POST "/api/v1/alerts/{id}/acknowledge" => alerts::acknowledge,
        "marks an alert as under investigation" "确认预警，表示已有人处理",
        Op::json::<AlertDetail>();
    alert_dismiss(id): Watch POST "/api/v1/alerts/{id}/dismiss" => alerts::dismiss,
        "dismisses an alert, with a reason" "注明理由并关闭误报的预警",
        Op::json::<AlertDetail>().takes::<Dismissal>();
    certificates(): Member GET "/api/v1/certificates" => objects::certificates,
        "certificates of organisations' SM2 keys" "机构 SM2 密钥证书列表",
        Op::list::<Record<Certificate>>(LIST);
    certificate(id): Member GET "/api/v1/certificates/{id}" => by_id::<Certificate>,
        "the certificate of a key" "单个密钥的证书", Op::record::<Certificate>();
    issuers(): Member GET "/api/v1/issuers" => objects::issuers,
        "certification authorities" "证书签发机构列表", Op::list::<Record<Issuer>>(LIST);
    issuer(id): Member GET "/api/v1/issuers/{id}" => by_id::<Issuer>,
        "a certification authority" "单个证书签发机构", Op::record::<Issuer>();
    patients(): Own GET "/api/v1/patients" => patients::list,
        "patients' handles" "患者账号列表", Op::list::<Record<Patient>>(PLACES);
    patient(id): Own GET "/api/v1/patients/{id}" => by_id::<Patient>,
        "a patient's handle" "单个患者账号", Op::record::<Patient>();
    patient_consents(id): Own GET "/api/v1/patients/{id}/consents" => patients::consents,
        "the consents of a patient" "患者的全部授权", Op::provable::<PatientConsents>();
    decisions(): Own GET "/api/v1/decisions" => decisions::list,
        "decisions on requests, accesses and releases, with their reasons" "裁决列表及理由",
        Op::list::<Event>(PLACES).with(&["account", "about"]);
    decision(height, index): Own GET "/api/v1/decisions/{height}/{index}" => decisions::get,
        "a decision" "单项裁决", Op::provable::<Event>();
    budgets(): Member GET "/api/v1/budgets" => budgets::list,
        "privacy budgets of contracts, datasets and recipients" "隐私预算列表",
        Op::list::<Record<Budget>>(LIST);
    budget(object): Member GET "/api/v1/budgets/{kind}/{id}" => budgets::get,
        "a privacy budget" "单个隐私预算", Op::record::<Budget>().id(Id::OfKind);
    tariffs(): Member GET "/api/v1/tariffs" => payments::tariffs,
        "tariffs of contracts" "计费标准列表", Op::list::<Record<Tariff>>(PLACES);
    tariff(id): Member GET "/api/v1/tariffs/{id}" => payments::tariff,
        "the tariff of a contract, with its balances and open period"
        "合同的计费标准、余额及当前结算期",
        Op::versioned::<TariffRecord>();
    settlements(): Member GET "/api/v1/settlements" => payments::settlements,
        "settlements" "结算列表", Op::list::<Record<Settlement>>(PLACES);
    settlement(id): Member GET "/api/v1/settlements/{id}" => by_id::<Settlement>,
        "a settlement with its payees and amounts" "单次结算及各方应得金额",
        Op::record::<Settlement>();
    patient_recorded(id): Own GET "/api/v1/patients/{id}/recorded" => patients::recorded,
        "decisions that the hospital recorded; for the patient and their hospital alone"
        "医院代录的决定，仅限患者本人及其医院",
        Op::json::<register::RecordedDecisions>();
    patient_choices(id): Own GET "/api/v1/patients/{id}/choices" => patients::choices,
        "a person's decisions under all their numbers; for them and their hospital alone"
        "患者在各病案号下的全部决定，仅限患者本人及其医院",
        Op::json::<choices::Choices>();
    form_withdrawals(): Account POST "/api/v1/form-withdrawals" => front_desk::withdraw,
        "withdraws a consent that was given on paper; for the patient and their guardians"
        "撤回纸质同意书，仅限患者本人及其监护人",
        Op::json::<Empty>().takes::<choices::FormWithdrawal>();
    patient_releases(id): Own GET "/api/v1/patients/{id}/releases" => patients::releases,
        "which releases include a patient; for them and their hospital's administrators"
        "各发布包是否包含该患者，仅限患者本人及其医院的管理员",
        Op::list::<Inclusion>(&[]);
    request_summary(id): Concerned GET "/api/v1/requests/{id}/summary" => documents::summary,
        "the title and aim of an approved application" "已批准申请的课题名称和研究目的",
        Op::json::<StudySummary>();
    front_desk_lookups(): Supervisor POST "/api/v1/front-desk/lookups" => front_desk::lookup,
        "looks up a record number; for the node's own staff" "按病案号查找患者，仅限本院员工",
        Op::json::<PatientFile>().takes::<PatientLookup>();
    front_desk_forms(): Supervisor POST "/api/v1/front-desk/forms" => front_desk::record,
        "records a paper form; for the node's own staff" "录入纸质表单，仅限本院员工",
        Op::json::<PaperOutcome>().takes::<PaperForm>();
    front_desk_invitations(): Supervisor POST "/api/v1/front-desk/invitations"
        => front_desk::invite,
        "issues an enrolment code; for authorised staff" "签发登记码，仅限获授权的本院员工",
        Op::json::<PatientInvitation>().takes::<PatientLookup>();
    front_desk_undos(): Supervisor POST "/api/v1/front-desk/undos" => front_desk::undo,
        "takes back a form that was recorded by mistake; for the node's own staff"
        "撤销误录的表单，仅限本院员工",
        Op::json::<PatientFile>().takes::<FormUndo>();
    front_desk_cancellations(): Supervisor POST "/api/v1/front-desk/cancellations"
        => front_desk::cancel,
        "cancels an enrolment code that went to the wrong person; for authorised staff"
        "作废错发的登记码，仅限获授权的本院员工",
        Op::json::<PatientFile>().takes::<PatientLookup>();
    care_checks(): Account POST "/api/v1/care/checks" => care::check,
        "checks that a referral code could be issued, without issuing one"
        "检查能否签发转诊码，但不签发",
        Op::json::<Empty>().takes::<care::ReferralRequest>();
    care_referrals(): Account POST "/api/v1/care/referrals" => care::refer,
        "issues a referral code; for the patient and their hospital's staff"
        "签发转诊码，仅限患者本人及其医院的员工",
        Op::json::<care::ReferralSlip>().takes::<care::ReferralRequest>();
    care_claims(): Member POST "/api/v1/care/claims" => care::claim,
        "binds a referral code to your account; for the receiving hospital's staff"
        "将转诊码绑定到本账户，仅限接诊医院的员工",
        Op::json::<care::Referral>().takes::<care::ReferralCode>();
    care_views(): Member POST "/api/v1/care/views" => care::view,
        "the current records of your referral; each call is recorded"
        "调阅转诊患者的最新病历，每次调阅均上链",
        Op::json::<care::CareView>().takes::<care::Referral>();
    care_permissions(): Member POST "/api/v1/care/permissions" => care::permission,
        "checks that your referral still holds, without opening it"
        "检查转诊授权是否仍然有效，但不调阅",
        Op::json::<care::CarePermission>().takes::<care::Referral>();
    care_summaries(): Member POST "/api/v1/care/summaries" => care::import,
        "the records of a referral code as a FHIR document, if the contract allows it"
        "合同允许时，凭转诊码获取 FHIR 患者摘要",
        Op::text("application/fhir+json").takes::<care::ReferralCode>();
    patient_earnings(id): Own GET "/api/v1/patients/{id}/earnings" => payments::earnings,
        "what a patient has earned; for the patient and their hospital alone"
        "患者的收益，仅限患者本人及其医院",
        Op::json::<Earnings>();
    sandboxes(): Member GET "/api/v1/sandboxes" => sandboxes::list,
        "sandboxes that regulators run" "监管沙盒列表", Op::list::<Record<Supervision>>(PLACES);
    sandbox(id): Member GET "/api/v1/sandboxes/{id}" => sandboxes::get,
        "the sandbox of a contract, with its participants" "单个监管沙盒及参与机构",
        Op::versioned::<SandboxRecord>();
    export_rule(): Member GET "/api/v1/export-rule" => exports::rule,
        "the cross-border transfer rule" "数据出境规则", Op::record::<Regime>();
    exports(): Member GET "/api/v1/exports" => exports::filings,
        "cross-border filings" "出境材料列表", Op::list::<Record<Filing>>(PLACES);
    export(id): Member GET "/api/v1/exports/{id}" => by_id::<Filing>,
        "one owner's filing for one recipient" "单份出境材料", Op::record::<Filing>();
    member_outflow(id): Member GET "/api/v1/members/{id}/outflow" => exports::outflow,
        "the persons whose data a member has sent abroad in the year" "成员当年累计出境人数",
        Op::versioned::<OutflowRecord>().id(Id::Name);
    destructions(): Member GET "/api/v1/destructions" => destructions::list,
        "destruction orders and their attestations" "销毁令列表及证明",
        Op::list::<Record<Destruction>>(PLACES);
    destruction(object): Member GET "/api/v1/destructions/{kind}/{id}" => destructions::get,
        "a destruction order" "单项销毁令", Op::record::<Destruction>().id(Id::OfKind);
    destruction_attestations(object): Member GET "/api/v1/destructions/{kind}/{id}/attestations"
        => destructions::attestations,
        "who has attested it: nodes for their own copies, or people" "销毁由哪些节点或人员确认",
        Op::list::<Attestation>(&[]).id(Id::OfKind);
    custody_objects(): Member GET "/api/v1/custody" => objects::custody_objects,
        "objects in custody" "托管对象列表", Op::list::<Record<Custody>>(LIST);
    custody_object(id): Member GET "/api/v1/custody/{id}" => by_id::<Custody>,
        "an object in custody" "单个托管对象", Op::record::<Custody>();
    key_requests(): Member GET "/api/v1/key-requests" => key_requests::list,
        "requests for keys of objects in custody" "托管密钥申请列表",
        Op::list::<Record<KeyRequest>>(PLACES);
    key_request(id): Member GET "/api/v1/key-requests/{id}" => by_id::<KeyRequest>,
        "a request for a key" "单项托管密钥申请", Op::record::<KeyRequest>();
    key_request_partials(id): Member GET "/api/v1/key-requests/{id}/partials"
        => key_requests::partials,
        "the partial keys that were given for a request" "密钥申请收到的全部分片",
        Op::provable::<Partials>();
    partial(id): Member GET "/api/v1/partials/{id}" => by_id::<Partial>,
        "a member's partial key" "单个密钥分片", Op::record::<Partial>();
    offers(): Member GET "/api/v1/offers" => offers::list,
        "requests for zero-knowledge proofs about a patient" "证明请求列表",
        Op::list::<Record<Offer>>(PLACES);
    offer(id): Member GET "/api/v1/offers/{id}" => by_id::<Offer>,
        "an offer, and whether a proof has answered it" "单项证明请求及其结果",
        Op::record::<Offer>();
    member_credential_key(id): Member GET "/api/v1/members/{id}/credential-key"
        => offers::credential_key,
        "a hospital's key for credentials, with its last revocations" "医院的凭证密钥及最近的吊销",
        Op::record::<CredentialKey>().id(Id::Name);
    state(key): Supervisor GET "/api/v1/state/{key}" => state::get,
        "the raw value of a state key" "状态中某键的字节", Op::provable::<StateValue>();
    custody_manifest(id, version): Signed GET "/api/v1/custody/{id}/{version}/manifest"
        => custody::own,
        "its manifest (signed)" "托管对象清单（须签名）", Op::bytes(MANIFEST).with(&["request"]);
    put_custody_manifest(id, version): Signed PUT "/api/v1/custody/{id}/{version}/manifest"
        => custody::own,
        "offers it to the members (signed)" "向成员提交托管对象清单（须签名）",
        Op::json::<Vec<Offered>>().with(&["label"]).takes_bytes(MANIFEST);
    custody_holders(id, version): Signed GET "/api/v1/custody/{id}/{version}/holders"
        => custody::own,
        "who holds its shards (signed)" "分片持有者（须签名）",
        Op::json::<BTreeMap<u8, Option<OrganisationId>>>().with(&["request"]);
    custody_health(id, version): Signed GET "/api/v1/custody/{id}/{version}/health" => custody::own,
        "how many more shards it can lose (signed)" "托管健康状况（须签名）",
        Op::json::<ObjectHealth>();
    custody_check(id, version): Signed POST "/api/v1/custody/{id}/{version}/check" => custody::own,
        "has the members check and rebuild their shards (signed)" "令成员校验并修复分片（须签名）",
        Op::json::<CheckResults>();
    custody_segment(id, version, shard, segment):
        Signed GET "/api/v1/custody/{id}/{version}/{shard}/{segment}" => custody::own,
        "bytes of a shard (signed)" "读取分片（须签名）",
        Op::bytes(SEGMENT).with(&["range-from", "range-to", "request"]);
    put_custody_segment(id, version, shard, segment):
        Signed PUT "/api/v1/custody/{id}/{version}/{shard}/{segment}" => custody::own,
        "gives a segment to its holder (signed)" "存放分片（须签名）",
        Op::json::<Empty>().takes_bytes(SEGMENT);
    committee(): Member GET "/api/v1/committee" => custody::committee,
        "the custody committee" "托管委员会", Op::json::<Committee>().without_query();
    peer_custody_manifest(id, version): Signed GET "/internal/v1/custody/{id}/{version}/manifest"
        => custody::members,
        "a manifest, for members' nodes" "成员节点读取清单", Op::bytes(MANIFEST);
    put_peer_custody_manifest(id, version):
        Signed PUT "/internal/v1/custody/{id}/{version}/manifest" => custody::members,
        "offers a manifest, from members' nodes" "成员节点提交清单",
        Op::json::<Empty>().with(&["label"]).takes_bytes(MANIFEST);
    peer_custody_check(id, version): Signed POST "/internal/v1/custody/{id}/{version}/check"
        => custody::members,
        "checks the own shard, for members' nodes" "成员节点请求校验分片", Op::json::<ShardCheck>();
    peer_custody_shard(id, version, shard): Signed GET "/internal/v1/custody/{id}/{version}/{shard}"
        => custody::members,
        "the segments that are here, for members' nodes" "成员节点查询分片",
        Op::json::<BTreeSet<u64>>();
    peer_custody_segment(id, version, shard, segment):
        Signed GET "/internal/v1/custody/{id}/{version}/{shard}/{segment}" => custody::members,
        "bytes of a segment, for members' nodes" "成员节点读取分片",
        Op::bytes(SEGMENT).with(&["range-from", "range-to"]);
    put_peer_custody_segment(id, version, shard, segment):
        Signed PUT "/internal/v1/custody/{id}/{version}/{shard}/{segment}" => custody::members,
        "a segment, from members' nodes" "成员节点存放分片",
        Op::json::<Empty>().takes_bytes(SEGMENT);
    studies(): Member GET "/api/v1/studies" => studies::list,
        "studies that are granted and not closed" "已批准且未关闭的研究", Op::list::<Study>(&[]);
    study(id): Member GET "/api/v1/studies/{id}" => studies::get,
        "a study with its quotas and its key" "单项研究及其配额与密钥", Op::json::<Study>();
    study_evaluations(id): Signed POST "/api/v1/studies/{id}/evaluations" => studies::askers,
        "a member's answer to a granted batch (signed)" "某成员对已获准批次的求值结果（须签名）",
        Op::bytes(EVALUATION).with(&["organisation"]).takes_bytes(GRANTED);
    peer_study_evaluations(id): Signed POST "/internal/v1/studies/{id}/evaluations"
        => studies::members,
        "the answer to a granted batch, for members' nodes" "成员节点请求对已获准批次求值",
        Op::bytes(EVALUATION).takes_bytes(GRANTED);
    peer_study_withdrawals(id): Signed POST "/internal/v1/studies/{id}/withdrawals"
        => deletions::of_study,
        "encrypted tokens of those who have left a study, for its hospitals' nodes"
        "参与研究的医院节点读取加密的撤回者令牌",
        Op::bytes(SEALED).takes::<DeletionListRequest>();
    peer_job_message(id, message): Signed GET "/internal/v1/jobs/{id}/{message}"
        => custody::job_message,
        "a sealed message of a job, for members' nodes" "成员节点读取任务的密封消息",
        Op::bytes(SEALED);
    plan(id): Signed GET "/api/v1/plans/{id}" => plans::get,
        "the plan of a contract, by digest" "按摘要读取合同的方案", Op::bytes(PLAN);
    put_plan(id): Signed PUT "/api/v1/plans/{id}" => plans::put,
        "shares a plan with all members" "向全体成员提供方案",
        Op::json::<Empty>().takes_bytes(PLAN);
    peer_plan(id): Signed GET "/internal/v1/plans/{id}" => plans::stored,
        "a stored plan, for members' nodes" "成员节点读取方案", Op::bytes(PLAN);
    peer_request_previews(id): Signed GET "/internal/v1/requests/{id}/previews"
        => previews::for_member,
        "this owner's previews, for members' nodes" "成员节点读取本院的发布预览",
        Op::json::<Previews>();
    peer_release_statement(id): Signed GET "/internal/v1/releases/{id}/statement"
        => statements::for_member,
        "this owner's statement, for members' nodes" "成员节点读取本院发布包的结论",
        Op::json::<ReleaseStatement>();
    peer_release_deletions(id): Signed POST "/internal/v1/releases/{id}/deletions"
        => deletions::for_member,
        "an encrypted list of deletions, for the recipient's node" "接收方节点读取加密的删除名单",
        Op::bytes(SEALED).takes::<DeletionListRequest>();
    peer_care(): Signed POST "/internal/v1/care" => care::for_member,
        "an encrypted care view, for members' nodes" "成员节点读取加密的转诊病历",
        Op::bytes(SEALED).takes_bytes("A query of a referral, in JSON");
    surveillance(): Member GET "/api/v1/surveillance" => surveillance::get,
        "combined syndrome counts, signals and silent hospitals" "症候群合计、信号及未上报的医院",
        Op::json::<surveillance::SurveillanceView>().with(&["surveillance-days"]);
    surveillance_reports(): Supervisor POST "/api/v1/surveillance/reports" => surveillance::post,
        "anchors this hospital's protected counts" "将本院受保护的计数上链存证",
        Op::json::<surveillance::AcceptedReport>().takes::<surveillance::SyndromeReport>();
    peer_surveillance(): Signed POST "/internal/v1/surveillance" => surveillance::for_member,
        "encrypted counts, for the recipient's node" "接收方节点读取加密的计数",
        Op::bytes(SEALED).takes::<surveillance::ReportsRequest>();
    member_staff(id): Signed GET "/api/v1/members/{id}/staff" => staff::list,
        "staff accounts, with names" "员工账户及姓名", Op::list::<StaffAccount>(&[]).id(Id::Name);
    put_staff_account(id): Signed PUT "/api/v1/staff/{id}" => staff::put,
        "records the holder of an account" "登记账户持有人", Op::json::<Empty>().takes::<Person>();
    catalogue(): Member GET "/api/v1/catalogue" => catalogue::search,
        "searches the descriptions of datasets" "检索数据目录",
        Op::list::<CatalogueEntry>(&["q", "year", "organisation", "limit", "cursor"]);
    catalogue_entry(id): Member GET "/api/v1/catalogue/{id}" => catalogue::get,
        "a dataset's description and variables" "数据集说明及变量", Op::json::<CatalogueEntry>();
    request_dossier(id): Member GET "/api/v1/requests/{id}/dossier" => documents::dossier,
        "the application and reasons for votes; parties only" "申请书及审批理由，仅限当事机构",
        Op::json::<Dossier>();
    request_document(id, digest): Member GET "/api/v1/requests/{id}/documents/{digest}"
        => documents::get,
        "a document of a request; parties only" "单份申请材料，仅限当事机构",
        Op::bytes(DOCUMENT).with(&["content"]);
    put_document(id): Signed PUT "/api/v1/documents/{id}" => documents::put,
        "stores a salted document" "上传加盐文档", Op::json::<Empty>().takes_bytes(DOCUMENT);
    documents(): Member POST "/api/v1/documents" => documents::post,
        "stores a salted document, with a session" "登录后上传加盐文档",
        Op::json::<Empty>().takes::<EncodedDocument>();
    document(id): Member GET "/api/v1/documents/{id}" => documents::own,
        "a document of your organisation" "读取本机构上传的文档", Op::json::<EncodedDocument>();
    peer_document(id): Signed POST "/internal/v1/documents/{id}" => documents::sealed,
        "an encrypted document, for members' nodes" "成员节点读取加密文档",
        Op::bytes(SEALED).takes::<document::DocumentRequest>();
    proposals(): Member GET "/api/v1/proposals" => objects::proposals,
        "proposals" "议案列表", Op::list::<ProposalRecord>(LIST);
    proposal(id): Member GET "/api/v1/proposals/{id}" => objects::proposal,
        "a proposal with its votes" "单个议案及投票",
        Op::versioned::<ProposalRecord>().id(Id::Number);
    validator_sets(): Public GET "/api/v1/validators" => objects::validator_sets,
        "the validators of each epoch" "各纪元验证者",
        Op::list::<Record<ValidatorSet>>(&["limit", "cursor"]);
    validator_set(epoch): Public GET "/api/v1/validators/{epoch}" => objects::validator_set,
        "the validators of an epoch, or `current`" "某纪元或当前验证者",
        Op::record::<ValidatorSet>();
    parameters(): Public GET "/api/v1/parameters" => objects::parameters,
        "the versions of the parameters" "参数版本列表",
        Op::list::<Record<Parameters>>(&["limit", "cursor"]);
    current_parameters(): Public GET "/api/v1/parameters/current" => objects::current_parameters,
        "the parameters in force" "当前参数", Op::record::<Parameters>();
    audit_entries(): Own GET "/api/v1/audits" => audits::list,
        "entries of trails" "审计记录列表",
        Op::list::<AuditEntry>(PLACES).with(&["account", "object"]);
    audit_trail(object): Own GET "/api/v1/audits/{kind}/{id}" => audits::trail,
        "an object's audit log" "对象的审计轨迹",
        Op::versioned::<Trail>().or::<WithProof<Record<TrailEntry>>>(200).with(&["limit", "cursor"])
            .id(Id::OfKind);
    challenge_openings(id): Member GET "/api/v1/audits/challenges/{id}/openings"
        => audits::openings,
        "what the custodian of this node opened for a challenge, sealed to the auditor"
        "本节点就质询开启的记录，仅审计方可解封",
        Op::bytes(SEALED).without_query();
    openapi(): Public GET "/api/v1/openapi.json" => openapi::document_json,
        "this API as an OpenAPI 3.1 document" "本接口的 OpenAPI 3.1 描述",
        Op::json::<Map<String, Value>>();
    docs(): Public GET "/api/v1/docs" => openapi::docs,
        "the same document as a page" "接口说明页面", Op::text("text/html; charset=utf-8");
    fhir_metadata(): Public GET "/fhir/metadata" => fhir::metadata::get,
        "the FHIR R4 capability statement" "FHIR R4 能力声明",
        Op::fhir("FhirCapabilityStatement").with(&["fhir-mode"]);
    fhir_consents(): Own GET "/fhir/Consent" => fhir::consents::search,
        "consents in FHIR" "FHIR 同意列表", Op::fhir_search(&["fhir-patient"]);
    post_fhir_consents(): Public POST "/fhir/Consent" => fhir::consent_creation::post,
        "submits a consent that the patient has signed" "提交患者已签名的同意",
        Op::fhir_create("FhirSignedConsent", "FhirConsent").repeatable();
    fhir_consent(id): Own GET "/fhir/Consent/{id}" => fhir::consents::read,
        "a consent in FHIR" "单项 FHIR 同意", Op::fhir("FhirConsent");
    fhir_audit_events(): Own GET "/fhir/AuditEvent" => fhir::audit_events::search,
        "decisions in FHIR" "FHIR 审计事件列表",
        Op::fhir_search(&["fhir-patient", "fhir-date", "fhir-entity", "fhir-identifier"]);
    fhir_audit_event(id): Own GET "/fhir/AuditEvent/{id}" => fhir::audit_events::read,
        "a decision in FHIR" "单个 FHIR 审计事件", Op::fhir("FhirAuditEvent").id(Id::Place);
    fhir_provenances(): Member GET "/fhir/Provenance" => fhir::provenances::search,
        "how releases were made, in FHIR" "FHIR 发布来源列表", Op::fhir_search(&[]);
    fhir_provenance(id): Member GET "/fhir/Provenance/{id}" => fhir::provenances::read,
        "how a release was made, in FHIR" "单次发布的 FHIR 来源", Op::fhir("FhirProvenance");
    beacon(): Public GET "/beacon" => beacon::info::info,
        "the GA4GH Beacon v2 of the consortium" "GA4GH Beacon v2 信息", Op::beacon("BeaconAnswer");
    beacon_info(): Public GET "/beacon/info" => beacon::info::info,
        "the same" "同上", Op::beacon("BeaconAnswer");
    beacon_service_info(): Public GET "/beacon/service-info" => beacon::info::service_info,
        "the beacon in the common form of GA4GH services" "GA4GH 服务信息",
        Op::beacon("BeaconService");
    beacon_configuration(): Public GET "/beacon/configuration" => beacon::framework::configuration,
        "the beacon's configuration" "Beacon 配置", Op::beacon("BeaconAnswer");
    beacon_entry_types(): Public GET "/beacon/entry_types" => beacon::framework::entry_types,
        "the beacon's entry types" "Beacon 条目类型", Op::beacon("BeaconAnswer");
    beacon_map(): Public GET "/beacon/map" => beacon::framework::map,
        "the beacon's endpoints" "Beacon 接口列表", Op::beacon("BeaconAnswer");
    beacon_filtering_terms(): Public GET "/beacon/filtering_terms"
        => beacon::framework::filtering_terms,
        "the beacon's filters" "Beacon 筛选术语",
        Op::beacon("BeaconAnswer").with(&["beacon-skip", "beacon-limit"]);
    beacon_datasets(): Public GET "/beacon/datasets" => beacon::datasets::get,
        "datasets, and the purposes for which they may be used" "数据集及其允许用途",
        Op::beacon("BeaconAnswer").with(&["beacon-filters", "beacon-granularity", "beacon-test"])
            .with(&["beacon-skip", "beacon-limit"]);
} }; }
