version: 1
title:
  en: Back up and restore by hand, in 20 steps
  ja: バックアップとリストアを手で行う(全20手順)
minutes: 30
brief:
  en: |
    Back a swarm up and restore it by hand, in the 20 steps of the handbook. `swarmdrill challenge check` looks at the step that comes next, `check 8` at step 8, on every machine that it
    is for. Some are true only for a moment: ask before you go on.
  ja: |
    Swarmクラスタのバックアップとリストアを、手順書の20手順どおりに手で行います。`swarmdrill challenge check`は次の手順を、`check 8`は手順8を、
    対象の全マシンで確認します。その瞬間だけ成り立つ手順もあるので、次に進む前に確認してください。
steps:
  - on: manager1
    title: {en: "on manager1, write /root/index.html with any content", ja: "manager1で/root/index.htmlを作成する(内容は何でもよい)"}
    run: |
      test -s /root/index.html
    otherwise:
      en: |
        /root/index.html is not there, or is empty.
        The service will show it, so that you see whose data came back.
      ja: |
        /root/index.htmlがないか、空です。
        戻ってきたのが自分のデータだと確かめるために使います。
  - on: manager1
    title: {en: "write /root/backup.yaml: service backup, image nginx, 1 replica, config index from ./index.html at /usr/share/nginx/html/index.html", ja: "/root/backup.yamlを作成する: サービスbackup、イメージnginx、レプリカ1、./index.htmlをコンフィグindexとして/usr/share/nginx/html/index.htmlにマウント"}
    run: |
      grep -q '/usr/share/nginx/html/index.html' /root/backup.yaml
      grep -q 'index.html' /root/backup.yaml
      grep -q 'image: *nginx' /root/backup.yaml
    otherwise:
      en: |
        /root/backup.yaml is not there, or it has no nginx with that config.
        The config is what a backup of the swarm holds, and a compose file alone does not bring back.
      ja: |
        /root/backup.yamlがないか、nginxとコンフィグの設定がありません。
        コンフィグはSwarmのバックアップに入るデータの代表です。
  - on: manager1
    title: {en: "deploy it as stack test", ja: "スタックtestとしてデプロイする"}
    run: |
      docker stack ls --format '{{.Name}}' | grep -qx test
    otherwise:
      en: |
        There is no stack test.
        It is what will be lost, and has to come back.
      ja: |
        スタックtestがありません。
        これを失い、復活させます。
  - on: manager1
    title: {en: "list the stack, its services and its tasks: the task runs", ja: "スタック、サービス、タスクの一覧を表示し、タスクの動作を確認する"}
    run: |
      test -n "$(docker stack services -q test)"
      docker stack ps test --filter desired-state=running --format '{{.CurrentState}}' | grep -q '^Running'
    otherwise:
      en: |
        No task of it runs (yet).
        What does not run before the backup does not run after the restore either.
      ja: |
        タスクがまだ動いていません。
        バックアップ前に動かないものは、リストア後も動きません。
  - on: manager1
    title: {en: "list the configs, and see on the machine with the task that it serves the page", ja: "コンフィグの一覧を表示し、タスクのあるノードでページが返ることを確認する"}
    run: |
      docker config ls --format '{{.Name}}' | grep -q '^test_'
    otherwise:
      en: |
        There is no config of the stack.
        The page comes from it.
      ja: |
        スタックのコンフィグがありません。
        ページの内容はここから来ます。
  - on: managers
    title: {en: "on ALL managers: see that /var/lib/docker/swarm is there", ja: "【すべてのマネージャ】/var/lib/docker/swarmがあることを確認する"}
    run: |
      test -d /var/lib/docker/swarm
    otherwise:
      en: |
        There is no state directory.
        It is what is backed up.
      ja: |
        ステートディレクトリがありません。
        これがバックアップの対象です。
  - on: managers
    title: {en: "on ALL managers: stop docker, and its socket", ja: "【すべてのマネージャ】dockerサービスとdocker.socketを停止する"}
    run: |
      ! systemctl is-active -q docker && ! systemctl is-active -q docker.socket
    otherwise:
      en: |
        Docker runs, or would at the first question: docker.socket starts it for any client.
        A copy of a directory that is being written to can be torn.
      ja: |
        dockerが動いているか、docker.socketがクライアントの接続で起動する状態です。
        書き込み中のディレクトリをコピーすると、壊れたコピーになることがあります。
  - on: managers
    title: {en: "on ALL managers: copy /var/lib/docker/swarm to /var/lib/docker/swarm-bk", ja: "【すべてのマネージャ】/var/lib/docker/swarmを/var/lib/docker/swarm-bkにコピーする"}
    run: |
      diff -rq /var/lib/docker/swarm /var/lib/docker/swarm-bk
    otherwise:
      en: |
        The copy is missing, or is not like the directory.
        Where swarm-bk was there already, cp has put the copy into it; and a manager without a backup makes the restore of all impossible.
      ja: |
        コピーがないか、元と一致しません。
        swarm-bkが既にあると、cpはその中にコピーします。1台でもバックアップが欠けると、全台のリストアができません。
  - on: managers
    title: {en: "on ALL managers: start docker", ja: "【すべてのマネージャ】dockerサービスを開始する"}
    run: |
      systemctl is-active -q docker
    otherwise:
      en: |
        Docker does not run.
        A backup ends when the service is back.
      ja: |
        dockerが動いていません。
        サービスが戻って初めて、バックアップは完了です。
  - on: manager1
    title: {en: "the disaster: remove the stack test", ja: "擬似的な障害: スタックtestを削除する"}
    run: |
      stacks=$(docker stack ls --format '{{.Name}}')
      ! grep -qx test <<< "$stacks"
    otherwise:
      en: |
        The stack is still there.
        Without a loss you would not see whether the restore did anything.
      ja: |
        スタックがまだあります。
        失わなければ、リストアの効果が分かりません。
  - on: manager1
    title: {en: "list the stacks: test is gone", ja: "スタックの一覧を表示し、testが消えたことを確認する"}
    run: |
      stacks=$(docker stack ls --format '{{.Name}}')
      ! grep -qx test <<< "$stacks"
    otherwise:
      en: |
        It is still listed.
        Wait until it is gone: what is removed only half comes back by itself.
      ja: |
        まだ一覧にあります。
        完全に消えるまで待ってください。
  - on: managers
    title: {en: "on ALL managers: stop docker, and its socket", ja: "【すべてのマネージャ】dockerサービスとdocker.socketを停止する"}
    run: |
      ! systemctl is-active -q docker && ! systemctl is-active -q docker.socket
    otherwise:
      en: |
        Docker runs somewhere.
        One manager that runs keeps the newest state, and hands it to those that you restore.
      ja: |
        どこかでdockerが動いています。
        1台でも動いていると、その最新の状態がリストアしたマネージャに配られます。
  - on: managers
    title: {en: "on ALL managers: delete /var/lib/docker/swarm", ja: "【すべてのマネージャ】/var/lib/docker/swarmを削除する(必ず消すこと)"}
    run: |
      ! test -e /var/lib/docker/swarm
    otherwise:
      en: |
        It is still there.
        The copy would go into it, no command would fail, and nothing would be restored.
      ja: |
        まだ残っています。
        このままコピーすると中に入ってしまい、エラーも出ずに何も復元されません。
  - on: managers
    title: {en: "on ALL managers: copy the backup back", ja: "【すべてのマネージャ】バックアップから/var/lib/docker/swarmをリストアする"}
    run: |
      diff -rq /var/lib/docker/swarm-bk /var/lib/docker/swarm
    otherwise:
      en: |
        What is there is not the backup.
        Every manager has to have its own; one alone changes nothing, since the newest state wins.
      ja: |
        バックアップと一致しません。
        すべてのマネージャに必要です。1台だけでは最新の状態が勝つため、意味がありません。
  - on: managers
    title: {en: "on ALL managers: see that /var/lib/docker/swarm is there", ja: "【すべてのマネージャ】/var/lib/docker/swarmがあることを確認する"}
    run: |
      test -d /var/lib/docker/swarm
      ! test -e /var/lib/docker/swarm/swarm-bk
    otherwise:
      en: |
        It is not there, or the backup lies inside of it.
      ja: |
        ディレクトリがないか、バックアップがその中に入っています。
  - on: managers
    title: {en: "on ALL managers: start docker", ja: "【すべてのマネージャ】dockerサービスを開始する"}
    run: |
      systemctl is-active -q docker
    otherwise:
      en: |
        Docker does not run.
        Two of three managers have to, before anything is answered.
      ja: |
        dockerが動いていません。
        3台中2台が動くまで、何も応答しません。
  - on: manager1
    title: {en: "list the stack, its services and its tasks: the task runs again", ja: "スタック、サービス、タスクの一覧を表示し、タスクが再び動いていることを確認する"}
    run: |
      test -n "$(docker stack services -q test)"
      docker stack ps test --filter desired-state=running --format '{{.CurrentState}}' | grep -q '^Running'
    otherwise:
      en: |
        No task of it runs (yet).
        That takes some seconds after a leader is elected.
      ja: |
        タスクがまだ動いていません。
        リーダーが決まってから数秒かかります。
  - on: manager1
    title: {en: "list the configs: it is back", ja: "コンフィグの一覧を表示し、戻っていることを確認する"}
    run: |
      docker config ls --format '{{.Name}}' | grep -q '^test_'
    otherwise:
      en: |
        The config is not back.
      ja: |
        コンフィグが戻っていません。
  - on: managers
    title: {en: "on the machine with the task: curl localhost in the container shows the page", ja: "タスクのあるノードで、コンテナ内のcurl localhostがページを返すことを確認する"}
    run: |
      node=$(docker stack ps test --filter desired-state=running --format '{{.Node}}' | head -1)
      test -n "$node"
      container=$(docker ps -q --filter label=com.docker.stack.namespace=test | head -1)
      test "$node" != "$NODE" || docker exec $container curl -fs localhost | grep -q .
    otherwise:
      en: |
        The container gives no page.
        A list is not a service.
      ja: |
        コンテナがページを返しません。
        一覧にあることと、動いていることは別です。
  - on: manager1
    title: {en: "remove the stack test", ja: "スタックtestを削除する"}
    run: |
      stacks=$(docker stack ls --format '{{.Name}}')
      ! grep -qx test <<< "$stacks"
    otherwise:
      en: |
        The stack is still there.
      ja: |
        スタックがまだあります。
hints:
  - en: On all managers means on all of them at the same time. Three shells side by side help.
    ja: 「すべてのマネージャ」は、文字どおり同時に全台です。シェルを3つ並べると楽です。
  - en: Any docker command starts a stopped engine again, by docker.socket. Stop both, and ask nothing between.
    ja: docker.socketが動いていると、dockerコマンドを打つだけで停止したエンジンが起動します。両方止め、その間は何も聞かないでください。
  - en: "`cp -r a b` makes b where there is none, and b/a where there is one."
    ja: "`cp -r a b`は、bがなければbを作り、bがあればb/aを作ります。"
explain:
  en: |
    The state of a swarm is in /var/lib/docker/swarm of every manager. A restore puts all of them back to the same moment while none runs; anything less loses against the newest state.
  ja: |
    Swarmの状態は、すべてのマネージャの/var/lib/docker/swarmにあります。リストアは、全台を停止した状態で、全台を同じ時点に戻します。
    それより少ないと、最新の状態に負けます。
solve:
  - on: manager1
    run: |
      echo backup data > /root/index.html
  - on: manager1
    run: |
      cat > /root/backup.yaml <<'COMPOSE'
      version: "3.8"
      services:
        backup:
          image: nginx
          deploy: {mode: replicated, replicas: 1}
          configs:
            - {source: index, target: /usr/share/nginx/html/index.html}
      configs:
        index: {file: ./index.html}
      COMPOSE
  - on: manager1
    run: |
      docker stack deploy --resolve-image never -c /root/backup.yaml test
  - on: manager1
    run: |
      until { test -n "$(docker stack services -q test)"; docker stack ps test --filter desired-state=running --format '{{.CurrentState}}' | grep -q '^Running'; }; do sleep 1; done
  - on: manager1
    run: |
      docker config ls
  - on: managers
    run: |
      ls -d /var/lib/docker/swarm
  - on: managers
    run: |
      systemctl stop docker.socket docker
  - on: managers
    run: |
      cp -r /var/lib/docker/swarm /var/lib/docker/swarm-bk
  - on: managers
    run: |
      systemctl start docker.socket docker
  - on: manager1
    run: |
      until docker stack rm test; do sleep 1; done
      until ! docker stack ls --format '{{.Name}}' | grep -qx test; do sleep 1; done
  - on: manager1
    run: |
      docker stack ls
  - on: managers
    run: |
      systemctl stop docker.socket docker
  - on: managers
    run: |
      rm -rf /var/lib/docker/swarm
  - on: managers
    run: |
      cp -r /var/lib/docker/swarm-bk /var/lib/docker/swarm
  - on: managers
    run: |
      ls -d /var/lib/docker/swarm
  - on: managers
    run: |
      systemctl start docker.socket docker
  - on: manager1
    run: |
      until { test -n "$(docker stack services -q test)"; docker stack ps test --filter desired-state=running --format '{{.CurrentState}}' | grep -q '^Running'; }; do sleep 1; done
  - on: manager1
    run: |
      docker config ls
  - on: managers
    run: |
      node=$(docker stack ps test --filter desired-state=running --format '{{.Node}}' | head -1)
      container=$(docker ps -q --filter label=com.docker.stack.namespace=test | head -1)
      [ "$node" != "$NODE" ] || until docker exec $container curl -fs localhost; do sleep 1; done
  - on: manager1
    run: |
      until docker stack rm test; do sleep 1; done
      until ! docker stack ls --format '{{.Name}}' | grep -qx test; do sleep 1; done
